/** Runs one consumer in a child process that a test can kill or freeze, and collects its joins, commits and logs. */
import { createInterface } from 'node:readline'
import { compile } from './compile'
import { type Assignment, type Handling, type Ledger, recordKey } from './ledger'
import type { Commands, MemberConfig, Report } from './member/protocol'
import { now } from './wait'
import { spawnWatched, type WatchedProcess } from './watchdog'

/** Returns the path of the program that a member runs by default. */
export const kafkajsMember = () => compile('test/support/member/kafkajs.ts')

/** Stock kafkajs leaks listeners while a broker is down, so Node's warnings about a stock member are only collected. */
const defaultCommand = ({ assigner }: MemberConfig) => [
  process.execPath,
  assigner === 'stock' ? '--no-warnings' : '--expose-gc',
  kafkajsMember(),
]

export class MemberProcess {
  readonly joins: Report<'join'>[] = []
  readonly logs: Report<'log'>[] = []
  readonly callbacks: Report<'callback'>[] = []
  readonly events: Report<'event'>[] = []
  readonly crashes: Report<'crash'>[] = []
  readonly warnings: Report<'warning'>[] = []
  /** The errors with which the consumer has failed to start, that is, to connect, subscribe or run. */
  readonly failures: { at: number; error: string }[] = []
  processState: 'running' | 'paused' | 'exited' = 'running'
  private isConsuming = false
  private readonly runningCalls: Handling[] = []
  private readonly process: WatchedProcess
  /** One callback per command sent to the child, by command id. It settles the promise that `call()` returned. */
  private readonly onResponse: ((response: { value?: unknown; error?: string }) => void)[] = []

  /** @param command the command line of the child. Its program has to speak member/protocol.ts. */
  constructor(
    readonly name: string,
    readonly config: MemberConfig,
    private readonly ledger: Ledger,
    command = defaultCommand(config),
  ) {
    this.process = spawnWatched(command[0]!, command.slice(1), { stdio: ['pipe', 'pipe', 'inherit'] })
    const { child } = this.process
    createInterface({ input: child.stdout! }).on('line', line => this.receive(line))
    // Writing a command fails if the child has just exited. Ignore that: the 'close' listener rejects the command.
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

  /** Makes the consumer connect, subscribe and join its group. To wait for the join, use `GroupDriver.settled()`. */
  run(): void {
    this.isConsuming = true
    this.call('run').catch(error => this.failures.push({ at: now(), error: String(error) }))
  }

  stop(): Promise<void> {
    this.isConsuming = false
    return this.call('stop')
  }

  async kill(): Promise<void> {
    this.ledger.expelled(this.name)
    await this.process.end('SIGKILL')
  }

  /** Shuts the member down gracefully with SIGTERM, and waits for the exit. After `gracePeriodMs` it is killed. */
  async terminate(gracePeriodMs?: number): Promise<void> {
    this.isConsuming = false
    const timer = gracePeriodMs && setTimeout(() => this.kill(), gracePeriodMs)
    await this.process.end('SIGTERM')
    clearTimeout(timer)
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

  /** Sends a command of member/protocol.ts to the child. */
  call<Name extends keyof Commands>(
    command: Name,
    ...[argument]: Parameters<Commands[Name]>
  ): Promise<ReturnType<Commands[Name]>> {
    return new Promise((resolve, reject) => {
      if (this.processState === 'exited') throw new Error(`${this.name} has exited`)
      const id = this.onResponse.length
      this.onResponse.push(({ value, error }) =>
        error ? reject(new Error(error)) : resolve(value as ReturnType<Commands[Name]>),
      )
      this.process.child.stdin!.write(`${JSON.stringify({ id, command, argument })}\n`)
    })
  }

  private receive(line: string): void {
    const report: Report = JSON.parse(line)
    const { type } = report
    const { name, ledger } = this
    if (type === 'crash' || (type === 'log' && report.fields.event === 'partitions-lost')) ledger.expelled(name)
    if (type === 'response') this.onResponse[report.id]!(report)
    else if (type === 'handling') this.runningCalls.push(ledger.started(name, report, report.at))
    else if (type === 'handled') {
      const index = this.runningCalls.findIndex(call => recordKey(call) === recordKey(report))
      if (index < 0) throw new Error(`${name} has ended a call that it never started: ${line}`)
      ledger.ended(this.runningCalls.splice(index, 1)[0]!, report.at)
    } else if (type === 'join') {
      this.joins.push(report)
      ledger.joined(name, report.assignment, report.at)
    } else if (type === 'commit') ledger.committed(name, report.generation, report.offsets, report.at)
    else if (type === 'log') this.logs.push(report)
    else if (type === 'callback') this.callbacks.push(report)
    else if (type === 'event') this.events.push(report)
    else if (type === 'crash') this.crashes.push(report)
    else if (type === 'warning') this.warnings.push(report)
    else throw new Error(`${name} sent an unknown report: ${line}`)
  }
}
