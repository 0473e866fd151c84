/** The scenarios ("rows") of `npm run bench:consumer`, with goals relative to stock kafkajs. See docs/bench-consumer.md. */
import type { Backlog } from '../live/broker'
import type { Goal } from '../live/page'

export const units = {
  cpuPerRecord: 'CPU µs a record',
  recordsPerSecond: 'records a second',
  p99Wait: 'p99 wait, ms',
  peakMemory: 'peak memory, MB',
  requestsPerMinute: 'requests a minute',
}
export type Metric = keyof typeof units

/** The measured consumer's options and handler. `{}` means default options and an `eachMessage` that returns at once. */
interface Service {
  eachBatch?: boolean
  workers?: number
  fetch?: { maxBytes?: number; maxBytesPerPartition?: number }
  /** Makes the handler sleep for `ms` once in `everyCalls` calls. If `partition` is set, only calls for it sleep. */
  delay?: { ms: number; everyCalls: number; partition?: number }
}

export interface Row {
  load: Backlog | 'steady' | 'idle'
  roundTripMs?: number
  service: Service
  goals: Partial<Record<Metric, Goal>>
}

export const steady = { partitions: 12, perSecond: 300, warmUpSeconds: 3, seconds: 8 }
/** `seconds` is a multiple of a fetch's default wait (5 s), so an idle consumer's request count does not depend on timing. */
export const idle = { warmUpSeconds: 2, seconds: 10 }

const deep: Backlog = { topic: 'deep', partitions: 12, records: 900_000, recordsPerBatch: 500, recordBytes: 100 }
const wide: Backlog = { topic: 'wide', partitions: 1000, records: 200_000, recordsPerBatch: 200, recordBytes: 1000 }

/**
 * Returns a scenario with a broker that is 20 ms away. Each fetch returns 500 records of each partition, and handling them
 * also takes 20 ms. So a client that fetches while its handler runs can be up to twice as fast as one that alternates.
 */
const distant = (partitions: number): Row => ({
  load: { ...deep, topic: `distant-${partitions}`, partitions, records: 40_000 },
  roundTripMs: 20,
  service: { fetch: { maxBytesPerPartition: 2 ** 16 }, delay: { ms: 20 / partitions, everyCalls: 500 } },
  goals: { recordsPerSecond: ['≥', 1.5] },
})

const memory: Row = {
  load: wide,
  service: { delay: { ms: 15, everyCalls: 1000 } },
  goals: { peakMemory: ['≤', 1.5] },
}

export const rows: Record<string, Row> = {
  'each-message': {
    load: deep,
    service: {},
    goals: { cpuPerRecord: ['≤', 0.6] },
  },
  'each-batch': {
    load: deep,
    service: { eachBatch: true },
    goals: { recordsPerSecond: ['≥', 1] },
  },
  sink: {
    load: deep,
    service: { eachBatch: true, delay: { ms: 50, everyCalls: 1 } },
    goals: { recordsPerSecond: ['≥', 1] },
  },
  'distant-1': distant(1),
  'distant-4': distant(4),
  'slow-partition': {
    load: 'steady',
    service: { workers: 4, delay: { ms: 1000, everyCalls: 50, partition: 0 } },
    goals: { p99Wait: ['≤', 0.1] },
  },
  steady: {
    load: 'steady',
    service: {},
    goals: { p99Wait: ['≤', 1], cpuPerRecord: ['≤', 1.1] },
  },
  idle: {
    load: 'idle',
    service: {},
    goals: { requestsPerMinute: ['≤', 3.5] },
  },
  // The memory scenarios run last, because creating their 1,000 partitions keeps the broker busy and would disturb the others.
  memory,
  'memory-max-bytes': { ...memory, service: { ...memory.service, fetch: { maxBytes: 2 ** 20 } } },
  'memory-gzip': { ...memory, load: { ...wide, topic: 'wide-gzip', gzip: true } },
}
