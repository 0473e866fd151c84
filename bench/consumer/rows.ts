/** The scenarios ("rows") of `npm run bench:consumer`. */
import type { ConsumerConfig, ConsumerRunConfig } from 'kafkajs'
import type { Backlog, ClusterKind } from '../live/broker'

export const units = {
  ms: 'ms from `run()` to the last record',
  cpuMs: 'CPU ms from `run()` to the last record',
  cpuPerRecord: 'CPU µs a record',
  coreShare: 'CPU, % of one core',
  recordsPerSecond: 'records a second',
  p99Wait: 'p99 wait, ms',
  peakMemory: 'peak memory, MB',
  liveBuffers: 'live buffers, MB',
  fetches: 'Fetch requests',
  fetchedMegabytes: 'fetched, MB',
  longestStall: 'longest stall of the event loop, ms',
  requestsPerMinute: 'requests a minute',
  loadMs: 'ms to load the package and make a consumer',
  firstRecordMs: 'ms from the first import to the first record',
}
export type Figures = Partial<Record<keyof typeof units, number>>

/** Unless a row says otherwise, the consumer has default options and an `eachMessage` that returns at once. */
export interface Row {
  load: Backlog | 'steady' | 'idle'
  shows: (keyof Figures)[]
  /**
   * A backlog that another consumer of the same process reads first. The clock then starts not at `run()`, but when
   * the measured consumer has joined its group, and is about to fetch the first record.
   */
  warmUp?: Backlog
  /** How a `steady` load differs from the default. */
  traffic?: Partial<typeof steady> & { recordBytes?: number }
  cluster?: ClusterKind
  roundTripMs?: number
  /** Registers a gzip codec of the service's own. */
  hasOwnCodec?: true
  consumer?: Partial<ConsumerConfig>
  run?: ConsumerRunConfig
  eachBatch?: true
  /** Reads Platformatic's client with `for await`, so that it waits for each call too. With `eachBatch`, in batches. */
  isLikeForLike?: true
  /** Replaces the handler by one of asking-again.ts. */
  habit?: 'unresolved' | 'delay topic'
  /** Megabytes of objects that the service keeps. With an empty heap, V8 collects less often than in any real service. */
  ballastMegabytes?: number
  /** Adds a GROUP_JOIN listener that does nothing. */
  hasListener?: true
  /** Makes the handler sleep for `ms` once in `everyCalls` calls. If `partition` is set, only calls for it sleep. */
  delay?: { ms: number; everyCalls: number; partition?: number }
}

/**
 * The consumer first gets `warmUpRecords`, each in a fetch of its own, because V8 optimizes a function only after
 * thousands of calls. Then records come at `perSecond`, and are measured for `seconds` after `settleSeconds`.
 */
export const steady = { partitions: 12, warmUpRecords: 5000, perSecond: 300, settleSeconds: 2, seconds: 4 }
/** `seconds` is a multiple of a fetch's default wait (5 s), so the idle request count does not depend on timing. */
export const idle = { warmUpSeconds: 4, seconds: 5 }

const deep: Backlog = { topic: 'deep', partitions: 12, records: 900_000, recordsPerBatch: 500, recordBytes: 100 }
const json: Backlog = { ...deep, topic: 'json', records: 300_000, recordsPerBatch: 40, recordBytes: 300, isJson: true }
const gzip: Backlog = { ...json, topic: 'gzip', recordsPerBatch: 10, isGzip: true }

const large: Backlog = { ...deep, topic: 'large', records: 12_000, recordsPerBatch: 5, recordBytes: 50_000 }

/** The same records spread over more or fewer partitions. Commits are off, as stock kafkajs waits for one per batch. */
const spread = (partitions: number): Row => ({
  load: { ...deep, topic: `spread-${partitions}`, partitions, records: 60_000, recordsPerBatch: 4 },
  run: { autoCommit: false },
  shows: ['ms'],
})

export const rows: Record<string, Row> = {
  'each-message': { load: deep, shows: ['cpuPerRecord'] },
  listener: { load: deep, run: { autoCommit: false }, hasListener: true, shows: ['cpuPerRecord'] },
  'each-batch': { load: deep, eachBatch: true, shows: ['recordsPerSecond'] },
  sink: {
    load: { ...deep, topic: 'sink', records: 360_000 },
    eachBatch: true,
    delay: { ms: 50, everyCalls: 1 },
    shows: ['recordsPerSecond'],
  },
  // Each fetch takes 20 ms and returns 500 records, and handling them also takes 20 ms. So a client that fetches while
  // its handler runs is faster than one that alternates.
  distant: {
    load: { ...deep, topic: 'distant', partitions: 1, records: 20_000 },
    roundTripMs: 20,
    consumer: { maxBytesPerPartition: 2 ** 16 },
    delay: { ms: 20, everyCalls: 500 },
    shows: ['recordsPerSecond'],
  },
  'slow-partition': {
    load: 'steady',
    // The slow handler would hold up a warm-up for many seconds, and this row shows no CPU time.
    traffic: { warmUpRecords: 0 },
    run: { partitionsConsumedConcurrently: 4 },
    delay: { ms: 1000, everyCalls: 50, partition: 0 },
    shows: ['p99Wait'],
  },
  steady: { load: 'steady', shows: ['p99Wait', 'cpuPerRecord'] },
  idle: { load: 'idle', shows: ['requestsPerMinute'] },
  'live-buffers': {
    load: { ...large, topic: 'live', records: 6000 },
    delay: { ms: 100, everyCalls: 200 },
    shows: ['liveBuffers'],
  },
  unresolved: {
    load: { ...deep, topic: 'few', partitions: 6, records: 60, recordsPerBatch: 10 },
    habit: 'unresolved',
    shows: ['fetches'],
  },
  'delay-topic': {
    load: 'steady',
    traffic: { partitions: 1, warmUpRecords: 0, perSecond: 30, recordBytes: 1000 },
    habit: 'delay topic',
    shows: ['fetchedMegabytes'],
  },
  // The rows with many partitions run last, because creating those keeps the broker busy and would disturb the others.
  memory: {
    load: { topic: 'wide', partitions: 200, records: 160_000, recordsPerBatch: 200, recordBytes: 1000 },
    delay: { ms: 15, everyCalls: 1000 },
    shows: ['peakMemory'],
  },
  'gzip-100': {
    load: { ...gzip, topic: 'gzip-100', partitions: 100 },
    run: { partitionsConsumedConcurrently: 100 },
    shows: ['longestStall', 'recordsPerSecond', 'peakMemory'],
  },
  'workers-300': {
    load: { topic: 'workers', partitions: 300, records: 60_000, recordsPerBatch: 10, recordBytes: 10_000 },
    run: { partitionsConsumedConcurrently: 300 },
    delay: { ms: 5, everyCalls: 1 },
    shows: ['peakMemory'],
  },
  'single-4000': {
    load: { ...deep, topic: 'single', partitions: 4000, records: 4000, recordsPerBatch: 1 },
    run: { autoCommit: false },
    shows: ['cpuMs'],
  },
  'partitions-12': spread(12),
  'partitions-500': spread(500),
  'partitions-5000': spread(5000),
}

/** Ten seconds include two commits of a client that commits every 5 s. */
const lowTraffic = (traffic?: Row['traffic']): Row => ({
  load: 'steady',
  traffic: { perSecond: 50, seconds: 10, ...traffic },
  shows: ['coreShare', 'p99Wait'],
})

/** The warm-up has a topic of its own, or else a client could decode the measured records before its clock starts. */
const backlog = (load: Backlog): Row => ({
  load,
  warmUp: { ...load, topic: `${load.topic}-warm-up`, records: load.records / 5 },
  shows: ['recordsPerSecond', 'peakMemory'],
})

/** The rows of `--backlogs`. */
export const backlogRows: Record<string, Row> = {
  backlog: { ...backlog(deep), shows: ['recordsPerSecond', 'cpuPerRecord', 'peakMemory'] },
  json: backlog(json),
  'json-unbatched': backlog({ ...json, topic: 'json-unbatched', records: 180_000, recordsPerBatch: 1 }),
  'json-gzip': backlog(gzip),
  batches: { ...backlog(deep), eachBatch: true, shows: ['recordsPerSecond'] },
  large: backlog(large),
  'json-transactions': backlog({
    ...json,
    topic: 'json-transactions',
    records: 180_000,
    recordsPerBatch: 20,
    isTransactional: true,
  }),
  'json-awaited': { ...backlog(json), isLikeForLike: true },
  'json-batches': { ...backlog(json), isLikeForLike: true, eachBatch: true },
  'json-600': backlog({ ...json, topic: 'json-600', partitions: 600, recordsPerBatch: 10 }),
}

const hard = (load: Backlog, rest?: Partial<Row>): Row => ({
  ...backlog(load),
  shows: ['recordsPerSecond', 'cpuPerRecord'],
  ...rest,
})

/** The rows of `--hard-loads`. */
export const hardRows: Record<string, Row> = {
  huge: hard(
    { ...deep, topic: 'huge', records: 600, recordsPerBatch: 1, recordBytes: 1_000_000 },
    { ballastMegabytes: 8 },
  ),
  'own-codec': hard({ ...gzip, records: 120_000 }, { hasOwnCodec: true }),
  tls: hard(json, { cluster: 'secured' }),
  'three-distant': hard(json, { cluster: 'three', roundTripMs: 20 }),
}

/** The rows of `--other-clients`. They set no option that only kafkajs has. */
export const rowsOfAllClients: Record<string, Row> = {
  ...backlogRows,
  steady: { load: 'steady', shows: ['coreShare', 'p99Wait'] },
  'low-traffic': lowTraffic(),
  // Most of the work of these fetches is done for each partition, and that code is optimized after fewer fetches.
  'low-traffic-300': lowTraffic({ partitions: 300, warmUpRecords: 3000 }),
}
