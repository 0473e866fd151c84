// The records of a life: how they are written, and which of them an example has to handle.
import type { Random } from '../../runtime/random'
import { range } from '../helpers'
import type { Testbed } from '../testbed'

export interface InputOptions {
  readonly topics: readonly string[]
  readonly partitions: number
  /** Whether each order has a record in each topic. Those of the second topic come later, but in the same sequence. */
  readonly isPaired: boolean
  readonly writing: 'plain' | 'in transactions' | 'with aborted transactions'
  /** Whether the backlog has been compacted. */
  readonly isCompacted: boolean
  /** Whether some batches have only invalid orders, for which the example writes nothing. */
  readonly hasInvalidBatches: boolean
}

export interface Order {
  readonly id: number
  readonly topic: string
  readonly partition: number
  readonly offset: number
  fate: 'valid' | 'invalid' | 'aborted' | 'compacted'
}

type Batch = { id: number; fate: Order['fate'] }[]

export class Input {
  readonly orders: Order[] = []
  private readonly byPlace = new Map<string, Order>()
  private nextId = 0
  private nextProducer = 0
  /** By partition: the batches of a paired input that the second topic still lacks. */
  private readonly unpaid: Batch[][]

  constructor(
    private readonly sim: Testbed,
    private readonly random: Random,
    readonly options: InputOptions,
  ) {
    for (const topic of options.topics) sim.createTopic(topic, options.partitions)
    this.unpaid = range(options.partitions).map(() => [])
  }

  get valid(): Order[] {
    return this.orders.filter(({ fate }) => fate === 'valid')
  }
  at(topic: string, partition: number, offset: number): Order {
    return this.byPlace.get(`${topic}-${partition}@${offset}`)!
  }
  /** The valid orders of a partition below `offset`. */
  validBelow(topic: string, partition: number, offset: number): Order[] {
    return range(offset).flatMap(each => {
      const order = this.at(topic, partition, each)
      return order?.fate === 'valid' ? order : []
    })
  }

  /** Each partition has one customer. An order's amount is its id. */
  contentOf(topic: string, partition: number, offset: number) {
    const { id, fate } = this.at(topic, partition, offset)
    const value = fate === 'invalid' ? 'invalid' : JSON.stringify({ order: id, amount: id })
    return { key: `customer-${partition}`, value }
  }

  writeBacklog(batches: number): void {
    for (const _ of range(batches)) this.writeAnywhere(12)
    this.payAll()
    const older = this.orders.length
    // Compaction leaves a log's last batch alone.
    this.writeEverywhere()
    if (!this.options.isCompacted) return
    for (const order of this.orders.slice(0, older))
      if (order.id % 3 === 0 || order.id % 40 < 15) order.fate = 'compacted'
    const keepsEmpty = this.random.chance(0.5)
    for (const log of this.sim.cluster.partitions)
      log.compact(offset => this.at(log.topic, log.id, offset).fate === 'compacted', { keepsEmpty })
  }

  /** Writes a batch of up to `maxCount` orders to a random partition. */
  writeAnywhere(maxCount: number): void {
    const { random, options } = this
    const partition = random.int(0, options.partitions - 1)
    const topic = random.pick(options.topics)
    const count = random.int(1, maxCount)
    if (options.writing === 'with aborted transactions' && random.chance(0.25))
      this.append(topic, partition, this.batchOf(count, 'aborted'))
    else if (options.isPaired && topic !== options.topics[0]) this.pay(partition)
    else
      this.write(
        topic,
        partition,
        this.batchOf(count, options.hasInvalidBatches && random.chance(0.3) ? 'invalid' : 'valid'),
      )
  }

  /** Ends each partition with a valid order, and returns those orders. */
  writeEverywhere(): Order[] {
    const { topics, isPaired, partitions } = this.options
    for (const topic of isPaired ? topics.slice(0, 1) : topics)
      for (const partition of range(partitions)) this.write(topic, partition, this.batchOf(1, 'valid'))
    this.payAll()
    return this.sim.cluster.partitions.map(
      ({ topic, id }) => this.orders.findLast(order => order.topic === topic && order.partition === id)!,
    )
  }

  private batchOf(count: number, fate: Order['fate']): Batch {
    return range(count).map(() => ({ id: this.nextId++, fate }))
  }

  private write(topic: string, partition: number, batch: Batch): void {
    this.append(topic, partition, batch)
    if (this.options.isPaired) this.unpaid[partition]!.push(batch)
  }

  private pay(partition: number): void {
    for (const batch of this.unpaid[partition]!.splice(0)) this.append(this.options.topics[1]!, partition, batch)
  }
  private payAll(): void {
    for (const partition of range(this.options.partitions)) this.pay(partition)
  }

  private append(topic: string, partition: number, batch: Batch): void {
    const { cluster } = this.sim
    const { end } = cluster.partition(topic, partition)!
    for (const [index, each] of batch.entries()) {
      const order = { ...each, topic, partition, offset: end + index }
      this.orders.push(order)
      this.byPlace.set(`${topic}-${partition}@${order.offset}`, order)
    }
    const producer = this.options.writing === 'plain' ? undefined : this.nextProducer++
    cluster.produce(topic, partition, batch.length, { producer })
    if (producer === undefined) return
    const marker = batch[0]!.fate === 'aborted' ? 'abort' : 'commit'
    const endTransaction = () => cluster.produce(topic, partition, 1, { producer, marker })
    // Some transactions stay open while the next ones are written.
    if (this.sim.now > 0 && this.random.chance(0.3)) setTimeout(endTransaction, this.random.logUniform(5, 2000))
    else endTransaction()
  }
}
