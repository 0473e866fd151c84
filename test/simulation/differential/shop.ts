// Pods with steady, uneven traffic, for the scripts and the benchmark of `weights: 'measured'`.
import type { AssignorOptions } from '../../../src'
import { rebalanceEvents } from '../driver/events'
import type { RunOptions, Service } from '../driver/service'
import { partitionsOf } from '../kafka/protocol'
import { range, sleep, sum } from './helpers'
import { inPod, launch, stop } from './pods'
import type { Testbed } from './testbed'

export const minutes = (count: number) => sleep(count * 60_000)

export interface ShopOptions {
  pods?: number
  /** The options of a pod's assignor, besides `weights: 'measured'`. */
  optionsOf?: (version: number, pod: number) => AssignorOptions
  recordMs?: number
  /** Partitions whose records are fewer and slower by this factor. */
  slow?: Record<number, number>
  /** Whether records come by chance, and not evenly. */
  isRandom?: boolean
  /** An `eachBatch` takes at most so many records of a batch. Without this, the handler is an `eachMessage`. */
  batchRecords?: number
  concurrency?: number
}

const tickMs = 2000

export class Shop {
  readonly pods: Service[] = []
  /** For each record, the ms from its sending to its handler. */
  readonly waits: number[] = []
  private moves = 0
  private version = 0
  private readonly owners = new Map<string, string>()

  /** @param loads the share of a handler's time that each partition needs, in the order of the cluster's partitions */
  constructor(
    readonly sim: Testbed,
    public loads: number[],
    readonly options: ShopOptions = {},
  ) {}

  async open() {
    const { cluster } = this.sim
    for (const pod of range(this.options.pods ?? 3)) await this.start(pod).then(() => sleep(6000))
    const gap = () => (this.options.isRandom ? -Math.log(1 - Math.random()) : 1)
    const left = cluster.partitions.map((_, i, { length }) => gap() * (1 - i / length))
    setInterval(() => {
      for (const [i, { topic, id }] of cluster.partitions.entries()) {
        let count = 0
        for (left[i]! -= (this.loads[i]! * tickMs) / this.msOf(id); left[i]! <= 0; left[i]! += gap()) count++
        if (count > 0) cluster.produce(topic, id, count)
      }
    }, tickMs)
    return this
  }

  async start(index = this.pods.length) {
    const { sim, version } = this
    const { optionsOf = () => ({ version: `v${version}` }), batchRecords, concurrency = 1 } = this.options
    const pod = sim.service({ assignor: { weights: 'measured', ...optionsOf(version, index) } }, rebalanceEvents)
    pod.onRequest = api => /join/i.test(api) && this.countMoves()
    const handle = (partition: number, { timestamp }: { timestamp: string }) => {
      this.waits.push(Date.now() - Number(timestamp))
      return sleep(this.msOf(partition))
    }
    const eachBatch: RunOptions['eachBatch'] = async ({ batch, resolveOffset, heartbeat }) => {
      for (const message of batch.messages.slice(0, batchRecords)) {
        await handle(batch.partition, message)
        resolveOffset(message.offset)
        await heartbeat()
      }
    }
    const run: RunOptions = batchRecords
      ? { eachBatch, eachBatchAutoResolve: false }
      : { eachMessage: each => handle(each.partition, each.message) }
    this.pods[index] = await launch(sim, pod, { ...run, partitionsConsumedConcurrently: concurrency })
  }

  async stop(pod: Service) {
    await inPod(pod, () => pod.assignor?.handOver())
    await stop(pod)
  }

  async deploy() {
    this.version++
    for (const [index, old] of [...this.pods].entries()) {
      await this.start(index)
      await sleep(15_000).then(() => this.stop(old))
      await sleep(15_000)
    }
  }

  /** The moves and rounds while `action` runs. */
  async count(action: () => Promise<unknown>) {
    const before = [this.countMoves(), this.sim.group.generation] as const
    await action()
    return { moves: this.countMoves() - before[0], rounds: this.sim.group.generation - before[1] }
  }

  /** The heaviest pod's true load, as a multiple of the mean or of the busiest partition. */
  get heaviest() {
    const loads = this.shares.map(share => sum(share.map(i => this.loads[i]!)))
    return Math.max(...loads) / Math.max(sum(this.loads) / loads.length, ...this.loads)
  }

  /** The partitions of the pod that has partition `i`. */
  besides(i: number) {
    return this.shares.find(share => share.includes(i))!
  }

  /** Each pod's partitions, by their place in `loads`. */
  private get shares() {
    const keys = this.sim.cluster.partitions.map(({ key }) => key)
    return this.sim.group.all.map(({ assignment }) => partitionsOf(assignment).map(key => keys.indexOf(key)))
  }

  private msOf(id: number) {
    return (this.options.recordMs ?? 1000) * (this.options.slow?.[id] ?? 1)
  }

  private countMoves() {
    for (const { id, assignment } of this.sim.group.all)
      for (const name of assignment?.length ? partitionsOf(assignment) : []) {
        if ((this.owners.get(name) ?? id) !== id) this.moves++
        this.owners.set(name, id)
      }
    return this.moves
  }
}
