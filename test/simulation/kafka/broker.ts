import type { ClockEvent } from '../runtime/clock'
import type { Server } from '../runtime/network'

export interface MetadataImage {
  version: number
  alive: number[]
  coordinator: number
  /** For each topic, the leaders of its partitions. */
  topics: Map<string, number[]>
}

export class Broker implements Server {
  up = true
  /** The virtual time at which a restart of this broker ends. Before that time `Cluster.start` leaves the broker down. */
  backAt = 0
  /** If true, packets to this broker are dropped without an error, as when its host is down. */
  isSilent = false
  /** If true, the broker responds to no request, but its host still accepts TCP connections. */
  isFrozen = false
  /** If true, the controller has declared this broker dead, so Metadata responses no longer list it. */
  fenced = false
  /** Until this virtual time the broker's Metadata responses list no topics, like those of a broker that has just started. */
  emptyMetadataUntil = 0
  /** The event that ends a clean shutdown. */
  shutdownTimer?: ClockEvent
  /** This broker's copy of the cluster metadata, which can be out of date. `Cluster.publish` updates it. */
  image: MetadataImage = { version: 0, alive: [], coordinator: -1, topics: new Map() }
  accept?: NonNullable<Server['accept']>
  readonly host: string
  readonly port = 9092
  constructor(
    readonly id: number,
    readonly rack: string | null,
  ) {
    this.host = `broker${id}`
  }
}
