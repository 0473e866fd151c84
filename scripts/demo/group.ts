import type { Admin } from 'kafkajs'
import { fewestMoves, type Owners, stableOwners } from '../../testkit/broker-view'
import { Ledger, partitionKey } from '../../testkit/ledger'
import { type LogRecord, type Program, positionOf, startProgram } from '../../testkit/program'
import { sleep, Unrecoverable, until } from '../../testkit/wait'

export const topic = 'orders'

/** How long a consumer is down during a deploy. */
const downtimeMs = 2000

/** What one step of the demo did to one group. */
export interface StepResult {
  group: string
  /** By partition: the consumer that reads it after the step. */
  readers: string[]
  /** How often a partition changed its reader during the step. */
  moved: number
  /** The fewest moves that would have left the group balanced. */
  leastPossible: number
  /** The assignor's log lines about the step. */
  log: string[]
}

/**
 * A consumer group whose members run `examples/orders/consumer.js`. Moves are counted from the records that the
 * consumers handle, so the figures do not depend on what an assignor reports.
 */
export class DemoGroup {
  private readonly consumers = new Map<string, Program>()
  private readonly ledger = new Ledger()
  private readonly results: StepResult[] = []
  private owners: Owners | undefined
  /** The log records of the current step, except those about handled records. */
  private log: LogRecord[] = []
  /** A consumer that exited without being stopped. */
  private crashed: Program | undefined

  constructor(
    private readonly name: string,
    private readonly admin: Admin,
    private readonly env: Record<string, string> & { GROUP: string; PARTITIONS: string },
  ) {}

  start(...names: string[]): void {
    for (const name of names) {
      // The example ignores INSTANCE_ID with stock kafkajs, which has no static membership.
      const env = { ...this.env, NAME: name, INSTANCE_ID: name }
      const consumer = startProgram('orders/consumer.js', env, record => this.onLog(name, record))
      this.consumers.set(name, consumer)
      void consumer.exited.then(() => {
        if (this.consumers.get(name) === consumer) this.crashed = consumer
      })
    }
  }

  async stop(name: string, signal: NodeJS.Signals): Promise<void> {
    const consumer = this.consumers.get(name)!
    this.consumers.delete(name)
    await consumer.end(signal)
  }

  async restart(name: string): Promise<void> {
    await this.stop(name, 'SIGTERM')
    await sleep(downtimeMs)
    this.start(name)
  }

  async close(): Promise<void> {
    await Promise.all([...this.consumers.keys()].map(name => this.stop(name, 'SIGKILL')))
  }

  /** Notes a record that the broker has acknowledged to the producer. */
  expectRecord(record: LogRecord): void {
    this.ledger.acknowledged(positionOf(record))
  }

  /** Applies a change and waits until the group has settled. The first assignment does not count as moves. */
  async measure(change: (group: DemoGroup) => unknown): Promise<StepResult> {
    const before = this.owners
    const movesBefore = this.countMoves()
    this.log = []
    await change(this)
    const changedAt = Date.now()
    this.owners = await until(`a stable ${this.name} group`, () => this.ownersReadingSince(changedAt), { everyMs: 200 })
    const result = {
      group: this.name,
      readers: this.readsByPartition().map(reads => reads.at(-1)!.member),
      moved: before ? this.countMoves() - movesBefore : 0,
      leastPossible: before ? fewestMoves(before, [...this.consumers.keys()]) : 0,
      log: before ? this.logLines() : [],
    }
    this.results.push(result)
    return result
  }

  /** Returns the totals as a sentence, once every produced record is handled. Rejects if a record is lost. */
  async summary(): Promise<string> {
    await this.ledger.nothingLost()
    const total = (field: 'moved' | 'leastPossible') => this.results.reduce((sum, step) => sum + step[field], 0)
    return (
      `${this.name}: ${total('moved')} moves (least possible ${total('leastPossible')}); ` +
      `all ${this.ledger.produced} records handled, ${this.ledger.duplicates().length} of them twice.`
    )
  }

  /**
   * Returns the owners if each has handled a record of its partition since `time`, else false. The broker's list of owners
   * is not enough, because it also includes a static member that is down.
   */
  private async ownersReadingSince(time: number): Promise<Owners | false> {
    if (this.crashed) throw new Unrecoverable(`a consumer exited:\n${this.crashed.output.slice(-20).join('\n')}`)
    const owners = await stableOwners(this.admin, this.env.GROUP, this.consumers.size, [topic])
    const lastReads = this.readsByPartition().map(reads => reads.at(-1))
    return (
      lastReads.every(read => read && read.start > time && read.member === owners.get(partitionKey(read))) && owners
    )
  }

  /** Sorted by the consumers' own timestamps, because output of different processes can arrive out of order. */
  private readsByPartition() {
    const reads = this.ledger.handlings.toSorted((a, b) => a.start - b.start)
    return Array.from({ length: Number(this.env.PARTITIONS) }, (_, id) => reads.filter(read => read.partition === id))
  }

  private countMoves(): number {
    return this.readsByPartition().flatMap(reads =>
      reads.slice(1).filter((read, i) => read.member !== reads[i]!.member),
    ).length
  }

  /** Returns the leader's log lines about rebalances or, if there was none, the members' lines about their assignments. */
  private logLines(): string[] {
    const wanted = this.log.some(({ event }) => event === 'rebalance') ? 'rebalance' : 'assignment'
    return this.log.filter(({ event }) => event === wanted).map(({ instance, msg }) => `${instance} logs "${msg}"`)
  }

  private onLog(consumer: string, record: LogRecord): void {
    if (record.event !== 'handled') this.log.push(record)
    else this.ledger.ended(this.ledger.started(consumer, positionOf(record), record.time!), record.time!)
  }
}
