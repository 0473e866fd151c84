import type { Admin } from 'kafkajs'
import { fewestMoves, type Owners, stableOwners } from '../../test/support/broker-view'
import { Ledger, partitionKey } from '../../test/support/ledger'
import { type LogRecord, type Program, positionOf, startProgram } from '../../test/support/program'
import { sleep, Unrecoverable, until } from '../../test/support/wait'

export const topic = 'orders'

/** How long the demo waits between stopping a consumer and starting it again, when it simulates a deploy. */
const downtimeMs = 2000

/** What one step of the demo did to one group. */
export interface StepResult {
  group: string
  /** By partition id, the name of the consumer that reads the partition after the step. */
  readers: string[]
  /** How many times during the step any partition passed from one consumer to another. */
  moved: number
  /** The fewest moves that would have left the group balanced. */
  leastPossible: number
  /** The lines that this package has logged about the step's rebalances. Empty for the stock kafkajs group. */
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
  /** What the consumers have logged during the demo's current step, except the line that they log for each handled record. */
  private log: LogRecord[] = []
  /** Set if a consumer process has exited although the demo did not stop it. The demo then fails and shows that process' output. */
  private crashed: Program | undefined

  constructor(
    private readonly name: string,
    private readonly admin: Admin,
    private readonly env: Record<string, string> & { GROUP: string; PARTITIONS: string },
  ) {}

  start(...names: string[]): void {
    for (const name of names) {
      // INSTANCE_ID makes the consumer a static member. The stock group ignores it, as kafkajs has no static members.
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

  /** Notes a record that the producer has written, so that `summary()` can check that this group has handled it. */
  expectRecord(record: LogRecord): void {
    this.ledger.acknowledged(positionOf(record))
  }

  /** Calls `change`, waits until all partitions are read again, and returns what moved. The first assignment counts as 0. */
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

  /** Waits until every produced record is handled, and returns a sentence with the totals. Rejects if a record is lost. */
  async summary(): Promise<string> {
    await this.ledger.nothingLost()
    const total = (field: 'moved' | 'leastPossible') => this.results.reduce((sum, step) => sum + step[field], 0)
    return (
      `${this.name}: ${total('moved')} moves (least possible ${total('leastPossible')}); ` +
      `all ${this.ledger.produced} records handled, ${this.ledger.duplicates().length} of them twice.`
    )
  }

  /**
   * Returns the owner of each partition once every partition has had a record handled by its owner after `time`; until then
   * returns false. Asking the broker alone is not enough, because it lists a static member as an owner even while it is down.
   */
  private async ownersReadingSince(time: number): Promise<Owners | false> {
    if (this.crashed) throw new Unrecoverable(`a consumer exited:\n${this.crashed.output.slice(-20).join('\n')}`)
    const owners = await stableOwners(this.admin, this.env.GROUP, this.consumers.size, [topic])
    const lastReads = this.readsByPartition().map(reads => reads.at(-1))
    return (
      lastReads.every(read => read && read.start > time && read.member === owners.get(partitionKey(read))) && owners
    )
  }

  /** Returns each partition's handler calls, sorted by time, as the output of different processes can arrive out of order. */
  private readsByPartition() {
    const reads = this.ledger.handlings.toSorted((a, b) => a.start - b.start)
    return Array.from({ length: Number(this.env.PARTITIONS) }, (_, id) => reads.filter(read => read.partition === id))
  }

  private countMoves(): number {
    return this.readsByPartition().flatMap(reads =>
      reads.slice(1).filter((read, i) => read.member !== reads[i]!.member),
    ).length
  }

  /** Returns the step's `rebalance` log lines. A static member restarts without a rebalance, so `assignment` lines stand in. */
  private logLines(): string[] {
    const wanted = this.log.some(({ event }) => event === 'rebalance') ? 'rebalance' : 'assignment'
    return this.log.filter(({ event }) => event === wanted).map(({ instance, msg }) => `${instance} logs "${msg}"`)
  }

  private onLog(consumer: string, record: LogRecord): void {
    if (record.event !== 'handled') this.log.push(record)
    else this.ledger.ended(this.ledger.started(consumer, positionOf(record), record.time!), record.time!)
  }
}
