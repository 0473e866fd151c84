/** `Member` runs one consumer in a child process that a test can kill or freeze, and collects its joins, commits and logs. */
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { type Assignment, type CommitEvent, type Handling, type Ledger, recordKey } from './ledger'
import { root } from './root'
import { now } from './wait'
import { spawnWatched, type WatchedProcess } from './watchdog'

/**
 * Selects a member's assigner by name: a strategy of this package (such as `cooperative-sticky`), `kafkajs-roundrobin` for
 * stock kafkajs, or `malformed` for an assigner that sends an undecodable subscription. `options` go to the assignor's
 * factory. `observe` names callback options, such as `onPartitionsRevoked`, whose calls are recorded in `Member.callbacks`.
 */
export type AssignerChoice = string | { name: string; options?: Record<string, unknown>; observe?: string[] }

/** Sent to the child as JSON. `kafka`, `consumer` and `run` are extra options for `new Kafka()`, `consumer()` and `run()`. */
export interface MemberConfig {
  brokers: string[]
  groupId: string
  clientId: string
  topics: string[]
  assigners: AssignerChoice[]
  mode?: 'eachMessage' | 'eachBatch'
  /** How many partitions are handled at once: kafkajs' option `partitionsConsumedConcurrently`. */
  concurrency?: number
  handlerDelayMs?: number
  /** Makes `eachMessage` commit each record with `commitOffsets()`. */
  manualCommit?: boolean
  /** The names of the kafkajs instrumentation events that the member records in `Member.events`. */
  events?: ('HEARTBEAT' | 'REQUEST')[]
  /** Maps each broker's port to the port of a TCP proxy. The member connects to the proxy, where a test can inject faults. */
  routes?: Record<number, number>
  kafka?: Record<string, unknown>
  consumer?: Record<string, unknown>
  run?: Record<string, unknown>
  /** Extra consumer properties, such as `session.timeout.ms`. Only a member that runs Kafka's Java client uses them. */
  properties?: Record<string, string>
}

/** What a member's process has open or allocated, for leak tests. `warnings` names the process warnings that Node has emitted. */
type Resources = { sockets: number; timers: number; heapMb: number; warnings: string[] }

export const kafkajsMember = join(root, 'test/support/kafkajs-member.cjs')

export class Member {
  readonly joins: { at: number; memberId: string; leader: boolean; protocol: string; assignment: Assignment }[] = []
  readonly logs: { at: number; level: string; message: string; fields: Record<string, unknown> }[] = []
  readonly callbacks: { callback: string; partitions: Assignment }[] = []
  readonly commits: CommitEvent[] = []
  readonly events: { at: number; payload: Record<string, unknown> }[] = []
  readonly crashes: { at: number; error: string; restart: boolean }[] = []
  /** The errors with which the consumer has failed to start, that is, to connect, subscribe or run. */
  readonly failures: { at: number; error: string }[] = []
  processState: 'running' | 'paused' | 'exited' = 'running'
  private isConsuming = false
  private readonly runningCalls: Handling[] = []
  private readonly process: WatchedProcess
  /** One callback for each command sent to the child, indexed by command id. It settles the promise that `call()` has returned. */
  private readonly onResponse: ((response: { value?: unknown; error?: string }) => void)[] = []

  /**
   * Starts the child process and creates its consumer, which does not connect until `run()` is called.
   * @param command the command line of the child, by default kafkajs-member.cjs. Another program has to read and write the
   * same JSON lines as member-process.cjs.
   */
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
    // Writing a command fails if the child has just exited. Ignore that error: the 'close' listener below rejects the command.
    child.stdin!.on('error', () => {})
    child.once('close', code => {
      this.processState = 'exited'
      if (code !== 0) ledger.expelled(name)
      for (const settle of this.onResponse) settle({ error: `${name} has exited` })
    })
  }

  /** Whether the member is expected to be in its group: it has been started, and is not stopped, frozen or killed. */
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

  /** Makes the consumer connect, subscribe and join its group, without waiting. Use `Group.settled()` to wait for the join. */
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
    this.ledger.expelled(this.name)
    await this.process.end('SIGKILL')
  }

  /** Shuts the member down gracefully: sends SIGTERM, on which the consumer disconnects, and waits for the process to exit. */
  async terminate(): Promise<void> {
    this.isConsuming = false
    await this.process.end('SIGTERM')
  }

  pause(): void {
    this.ledger.expelled(this.name)
    this.process.child.kill('SIGSTOP')
    this.processState = 'paused'
  }

  resume(): void {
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
    if (type === 'crash' || report.fields?.event === 'partitions-lost') ledger.expelled(name)
    if (type === 'response') this.onResponse[report.id]!(report)
    else if (type === 'handling') this.runningCalls.push(ledger.started(name, report, report.at))
    else if (type === 'handled') {
      const index = this.runningCalls.findIndex(call => recordKey(call) === recordKey(report))
      if (index < 0) throw new Error(`${name} has ended a call that it never started: ${line}`)
      ledger.ended(this.runningCalls.splice(index, 1)[0]!, report.at)
    } else if (type === 'join') {
      this.joins.push(report)
      ledger.joined(name, report.assignment, report.at)
    } else if (type === 'commit') {
      this.commits.push(report)
      ledger.committed(name, report)
    } else if (type === 'log') this.logs.push(report)
    else if (type === 'callback') this.callbacks.push(report)
    else if (type === 'event') this.events.push(report)
    else if (type === 'crash') this.crashes.push(report)
    else throw new Error(`${name} sent an unknown report: ${line}`)
  }
}
