// The settings of a scenario and of its members. Times are in ms.
import type { AssignorOptions } from '../../../../src'
import type { CallbackDurations } from '../../driver/callbacks'
import type { Assigner } from '../../driver/service'
import type { Level } from './levels'

export const assigners = ['cooperative', 'sticky', 'range', 'roundrobin', 'stock', 'foreign'] as const

/** The settings of a scenario, with the values that a saved one may omit. */
export class Config {
  level: Level = 'timing'
  durationMs = 12_000
  brokers = 1
  topics: [name: string, partitions: number][] = [['t0', 4]]
  racks = 0
  /** The broker setting group.initial.rebalance.delay.ms. */
  initialDelay = 0
  /** Whether the coordinator responds to a first JoinGroup with MEMBER_ID_REQUIRED. */
  issuesIds = true
  /** The broker setting group.min.session.timeout.ms. */
  minSessionTimeout = 0
  /** Whether members authenticate with SASL. */
  sasl = false
  /** The broker setting connections.max.reauth.ms. */
  saslLifetime = 0
  /** The one-way network latency. */
  latency: [min: number, max: number] = [0.5, 1]
  /** The approximate interval between two batches produced to one partition. */
  producedEveryMs = 500
  maxMembers = 6
  /** With 'mixed' and 'changeover', each `start` step lists its member's assigners. */
  assigner: Assigner | 'mixed' | 'changeover' = 'cooperative'
  options: AssignorOptions = {}
  sessionTimeout = 10_000
  rebalanceTimeout = 10_000
  heartbeatInterval = 500
  maxWait = 500
  metadataMaxAge = 300_000
  retries = 5
  logLevel: 'INFO' | 'DEBUG' = 'INFO'
  /** The handler: eachMessage or eachBatch. */
  each: 'message' | 'batch' = 'message'
  autoCommit = true
  autoCommitInterval: number | null = null
  autoCommitThreshold: number | null = null
  autoResolve = true
  concurrency = 1
  /** Without `autoCommit`, eachMessage commits only the offsets that are multiples of this. */
  commitsEvery = 1
  /** Whether eachBatch commits all of uncommittedOffsets() instead of only its partition. */
  commitsUncommitted = false
  /** Whether eachBatch commits only by commitOffsetsIfNecessary() without an argument. */
  commitsIfNecessary = false
  /** Whether eachBatch commits in a transaction. 'elsewhere': with a producer from another `Kafka` instance. */
  transactions: boolean | 'elsewhere' = false
  handlerMs = 5
  /** The probability that handling a record takes `slowMs` instead of about `handlerMs`. */
  slowProbability = 0
  slowMs = 0
  /** The partition callbacks that members have, and how long each takes: `{ assigned: 0, lost: 2000 }`. */
  callbacks: CallbackDurations = {}
  /** The rebalance listeners that members have, and for how long each pauses all partitions, as if to flush. */
  listeners: { REBALANCING?: number; GROUP_JOIN?: number } = {}
  /** Whether onPartitionsAssigned seeks to three records before the committed offset. */
  seeksBack = false
  /** How a service with `fromBeginning: false` chooses its start; null for one that reads from the beginning. */
  start: Start | null = null
  /** The simulated CPU time of the members: see `Process.cost` in runtime/clock.ts. */
  cost: [usual: number, rare: number] | null = null
  /** How long onWarmUp takes; null if members have none. */
  warmUpMs: number | null = null
  /** The `timeoutMs` of handOver(); null for the default. */
  leaveTimeoutMs: number | null = null
  /** How long a deleted pod's preStop hook delays SIGTERM. */
  preStopMs = 0
  /** When a deleted pod is killed, counted from the start of its hook; null if never. */
  graceMs: number | null = null
  /** Whether the deploy must move each partition exactly once, to a warmed-up member, and without a timeout. */
  movesOnce?: boolean
  /** The longest pause of a partition that stays with its member, even during a fault. */
  maxKeptStallMs?: number
  /** The longest disconnect(). */
  maxStopMs?: number
  /** How many records must be handled by `durationMs`. */
  minRecords?: number
  /** How many records may be handled twice. */
  maxRepeated?: number
}

export interface Start {
  /** It seeks to the offset that it keeps in a store, or to a timestamp if the group has no offset. */
  by: 'store' | 'timestamp'
  /** From onPartitionsAssigned, which takes `callbacks.assigned`, or from an async GROUP_JOIN listener. */
  in: 'callback' | 'listener'
  /** How long the listener's query takes. */
  listenerMs: number
  /** The probability that a query fails. The callback then throws, and the listener asks again. */
  failureProbability: number
}

export interface PodSpec {
  /** The member's number: 3 names it `m3`. */
  who: number
  topics?: string[]
  assigners?: Assigner[]
  keepKafkaJSLoop?: boolean
  rack?: string
  version?: string
  weights?: AssignorOptions['weights']
  /** Whether its handler throws at every record. */
  isBroken?: boolean
  /** The group.instance.id. */
  instance?: string
  /** Members on one host share their files. By default each has a host to itself, and so has its replacement. */
  host?: string
  /** Hosts with the same volume share their files too, but not their kernel. */
  volume?: string
  onStop?: AssignorOptions['onStop']
}

/** A regular expression for a fact (see `World.log`), optionally with the time by which it must have occurred. */
export type Milestone = string | [pattern: string, by: number]

export interface Setup {
  seed: number
  config: Config
  /** What must happen, in this order. It shows that a saved scenario still gets into the situation it is about. */
  reaches?: Milestone[]
}
