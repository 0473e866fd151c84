// A service with `fromBeginning: false` that chooses where reading starts, by a seek: see `Config.start`.
import { AsyncResource } from 'node:async_hooks'
import { keysOf } from '../../driver/callbacks'
import type { Service } from '../../driver/service'
import type { Partition } from '../../kafka/cluster'
import { sleep } from '../../runtime/clock'
import { createRandom, mix, type Random } from '../../runtime/random'
import type { Start } from './config'
import type { Member } from './member'
import type { Starts } from './starts'
import type { World } from './world'

export class SeekingService {
  /** The store's client connects at its first query. As in Node, its callbacks run in the async context of that one. */
  private socket: AsyncResource | undefined
  private readonly random: Random

  constructor(
    private readonly sim: World & { starts: Starts },
    private readonly member: Member,
    private readonly service: Service,
    private readonly start: Start,
  ) {
    this.random = createRandom(mix(sim.seed, 1000 + member.spec.who))
    // A listener of the harness's own would change what the package guarantees.
    if (!sim.starts.hasListener) return
    service.on('GROUP_JOIN', async ({ memberAssignment }) => {
      sim.starts.named(member, keysOf(memberAssignment))
      if (start.in === 'listener') await this.listener(keysOf(memberAssignment))
    })
  }

  /** Begins an onPartitionsAssigned. Returns the function with which it ends, unless the store is away. */
  callback(keys: string[]) {
    const respond = this.start.in === 'callback' ? this.query(keys) : undefined
    return this.sim.starts.called(this.member, keys, respond)
  }

  private async listener(keys: string[]) {
    const respond = this.query(keys)
    await sleep(this.start.listenerMs)
    try {
      respond()
    } catch (error) {
      this.sim.log(`${this.member.name} listener: ${error}`)
      if (!this.member.stopping && !this.member.gone) await this.listener(keys)
    }
  }

  /** Reads where the partitions are to start. Returns the client's callback, which seeks there or throws. */
  private query(keys: string[]) {
    const { sim, member, start } = this
    const socket = (this.socket ??= new AsyncResource('TCPWRAP'))
    const targets = sim.cluster.partitions
      .filter(({ key }) => keys.includes(key))
      .map(partition => ({ partition, offset: this.startOf(partition) }))
    sim.starts.queried(member, keys)
    const respond = () => {
      if (sim.producing && this.random.chance(start.failureProbability)) throw new Error('the query failed')
      for (const { partition, offset } of targets) if (offset !== undefined) this.seek(partition, offset)
    }
    return () => socket.runInAsyncScope(respond)
  }

  private startOf(partition: Partition) {
    const { group, starts } = this.sim
    if (this.start.by === 'store') return starts.storedOffset(partition)
    return group.offsets.get(partition.key) < 0 ? starts.wanted.get(partition.key) : undefined
  }

  private seek({ topic, id, key }: Partition, offset: number) {
    const { sim, member } = this
    // kafkajs' seek() throws while the consumer is not running. The next run queries again.
    try {
      this.service.consumer.seek({ topic, partition: id, offset: String(offset) })
      sim.log(`${member.name} seeks ${key}@${offset}`)
      sim.starts.sought(member, key, offset)
    } catch (error) {
      sim.log(`${member.name} cannot seek: ${error}`)
    }
  }
}
