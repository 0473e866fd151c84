/** A consumer in a process of its own, so that it can be killed or frozen, and what it has reported so far. */
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { type Assignment, type CommitEvent, type Handling, type Ledger, recordKey } from './ledger'
import { root } from './root'
import { now } from './wait'
import { spawnWatched, type WatchedProcess } from './watchdog'

/**
 * The name is that of one of the package's strategies, `kafkajs-roundrobin`, or `malformed` for a member whose
 * subscription cannot be decoded. `observe` lists the callbacks whose calls go into `Member.callbacks`.
 */
export type AssignerChoice = string | { name: string; options?: Record<string, unknown>; observe?: string[] }

/** Sent to the process as JSON. `kafka`, `consumer` and `run` are passed to kafkajs unchanged. */
export interface MemberConfig {
  brokers: string[]
  groupId: string
  clientId: string
  topics: string[]
  assigners: AssignerChoice[]
  mode?: 'eachMessage' | 'eachBatch'
  /** kafkajs' `partitionsConsumedConcurrently`. */
  concurrency?: number
  handlerDelayMs?: number
  /** Makes `eachMessage` commit each record with `commitOffsets()`. */
  manualCommit?: boolean
  /** The kafkajs events that go into `Member.events`. */
  events?: ('HEARTBEAT' | 'REQUEST')[]
  /** Maps a broker's port to the port of a proxy to connect to instead. */
  routes?: Record<number, number>
  kafka?: Record<string, unknown>
  consumer?: Record<string, unknown>
  run?: Record<string, unknown>
  /** Consumer properties of a Java member. */
  properties?: Record<string, string>
}

/** `warnings` are the names of Node's process warnings so far. */
type Resources = { sockets: number; timers: number; heapMb: number; warnings: string[] }

export const kafkajsMember = join(root, 'testkit/kafkajs-member.cjs')

export class Member {
  readonly joins: { at: number; memberId: string; leader: boolean; protocol: string; assignment: Assignment }[] = []
  readonly logs: { at: number; level: string; message: string; fields: Record<string, unknown> }[] = []
  readonly callbacks: { callback: string; partitions: Assignment }[] = []
  readonly commits: CommitEvent[] = []
  readonly events: { at: number; payload: Record<string, unknown> }[] = []
  readonly crashes: { at: number; error: string; restart: boolean }[] = []
  /** Errors with which `run()` has rejected. */
  readonly failures: { at: number; error: string }[] = []
  processState: 'running' | 'paused' | 'exited' = 'running'
  private isConsuming = false
  private readonly runningCalls: Handling[] = []
  private readonly process: WatchedProcess
  /** The callbacks that settle the promises of the commands sent to the process, indexed by command id. */
  private readonly onResponse: ((response: { value?: unknown; error?: string }) => void)[] = []

  /** @param command starts a program that speaks the protocol of member-process.cjs; by default a kafkajs consumer. */
  static async create(name: string, config: MemberConfig, ledger: Ledger, command?: string[]): Promise<Member> {
    const member = new Member(name, config, ledger, command ?? [process.execPath, '--expose-gc', kafkajsMember])
    await member.call('create', config)
    return member
  }

  private constructor(
    readonly name: string,
    readonly config: MemberConfig,
    private readonly ledger: Ledger,
    [program, ...args]: string[],
  ) {
    this.process = spawnWatched(program!, args, { stdio: ['pipe', 'pipe', 'inherit'] })
    const { child } = this.process
    createInterface({ input: child.stdout! }).on('line', line => this.receive(line))
    // A write fails if the process has just exited. The 'close' listener rejects that command.
    child.stdin!.on('error', () => {})
    child.once('close', () => {
      this.processState = 'exited'
      ledger.died(name, now())
      for (const settle of this.onResponse) settle({ error: `${name} has exited` })
    })
  }

  /** Whether the member should be in its group now. */
  get running(): boolean {
    return this.isConsuming && this.processState === 'running'
  }

  /** Whether the consumer has failed and will not restart by itself. */
  get dead(): boolean {
    return this.failures.length > 0 || this.crashes.at(-1)?.restart === false
  }

  get memberId(): string | undefined {
    return this.joins.at(-1)?.memberId
  }

  get leader(): boolean {
    return this.joins.at(-1)?.leader ?? false
  }

  get assignment(): Assignment {
    return this.joins.at(-1)?.assignment ?? {}
  }

  /** Connects, subscribes and joins in the background. `Group.settled` waits for the result. */
  run(): void {
    this.isConsuming = true
    this.call('run').catch(error => this.failures.push({ at: now(), error: String(error) }))
  }

  stop(): Promise<void> {
    this.isConsuming = false
    return this.call('stop')
  }

  setHandlerDelay(ms: number): Promise<void> {
    return this.call('delay', ms)
  }

  blockEventLoop(ms: number): Promise<void> {
    return this.call('block', ms)
  }

  resources(): Promise<Resources> {
    return this.call('resources')
  }

  async kill(): Promise<void> {
    this.ledger.died(this.name, now())
    await this.process.end('SIGKILL')
  }

  /** On SIGTERM the consumer disconnects and its process exits. */
  async terminate(): Promise<void> {
    this.isConsuming = false
    await this.process.end('SIGTERM')
  }

  pause(): void {
    this.process.child.kill('SIGSTOP')
    this.processState = 'paused'
  }

  resume(): void {
    this.ledger.resumed(this.name, now())
    this.process.child.kill('SIGCONT')
    this.processState = 'running'
  }

  private call<T>(command: string, argument?: unknown): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.processState === 'exited') throw new Error(`${this.name} has exited`)
      const id = this.onResponse.length
      this.onResponse.push(({ value, error }) => (error ? reject(new Error(error)) : resolve(value as T)))
      this.process.child.stdin!.write(`${JSON.stringify({ id, command, argument })}\n`)
    })
  }

  private receive(line: string): void {
    const { type, ...report } = JSON.parse(line)
    const { name, ledger } = this
    if (type === 'response') this.onResponse[report.id]!(report)
    else if (type === 'handling') this.runningCalls.push(ledger.started(name, report, report.at))
    else if (type === 'handled') {
      const index = this.runningCalls.findIndex(call => recordKey(call) === recordKey(report))
      if (index < 0) throw new Error(`${name} has ended a call that it never started: ${line}`)
      ledger.ended(this.runningCalls.splice(index, 1)[0]!, report.at)
    } else if (type === 'join') {
      this.joins.push(report)
      ledger.joined(name, report.at)
    } else if (type === 'commit') {
      this.commits.push(report)
      ledger.committed(report)
    } else if (type === 'log') this.logs.push(report)
    else if (type === 'callback') this.callbacks.push(report)
    else if (type === 'event') this.events.push(report)
    else if (type === 'crash') this.crashes.push(report)
    else throw new Error(`${name} sent an unknown report: ${line}`)
  }
}
