import type { ClockEvent } from '../runtime/clock'
import { Server } from '../runtime/network'
import { FetchSessions } from './fetch-sessions'

export interface MetadataImage {
  version: number
  alive: number[]
  coordinator: number
  /** For each topic, the leaders of its partitions. */
  topics: Map<string, number[]>
  /** For each topic, the leader epochs of its partitions. */
  epochs: Map<string, number[]>
}

export class Broker extends Server {
  /** The virtual time at which a restart of this broker ends. Until then `Cluster.start` leaves the broker down. */
  backAt = 0
  /** If true, the controller has declared this broker dead, so Metadata responses no longer list it. */
  fenced = false
  /** True while it leads whatever its own `image` says, like a broker that has just woken from a freeze. */
  trustsItsImage = false
  /** Until this virtual time the broker's Metadata responses list no topics, as if it had just started. */
  emptyMetadataUntil = 0
  /** The event that ends a clean shutdown. */
  shutdownTimer?: ClockEvent
  /** This broker's copy of the cluster metadata, which can be out of date. `Cluster.publish` updates it. */
  image: MetadataImage = { version: 0, alive: [], coordinator: -1, topics: new Map(), epochs: new Map() }
  readonly sessions = new FetchSessions()
  readonly host: string
  readonly port = 9092
  constructor(
    readonly id: number,
    readonly rack: string | null,
  ) {
    super()
    this.host = `broker${id}`
  }
}
