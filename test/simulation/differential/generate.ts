// Generates a differential test's `spec` from a seed: plain data describing a service and its topics' records.
import { someCallbacks, someListeners } from '../driver/hooks'
import type { BatchOptions } from '../kafka/log'
import { createRandom, mix, type Random } from '../runtime/random'

export type Spec = ReturnType<typeof generate>
export type PartitionSpec = Spec['partitions'][number]

const eager = ['sticky', 'range', 'roundrobin'] as const

type Batch = BatchOptions & { count: number }

/**
 * The handlers, each as often as it is to be drawn:
 * - 'message': an eachMessage handler.
 * - 'bulk': an eachBatch handler that processes the whole batch at once.
 * - 'resolving': an eachBatch handler that processes and resolves one record at a time.
 * - 'partial': like 'resolving', but the handler returns after four records.
 */
const handlers = ['message', 'message', 'message', 'bulk', 'bulk', 'resolving', 'resolving', 'partial'] as const

/** Returns the spec of a random service. The field `commits` says how it commits: see `commit` in handler.ts. */
export function generate(seed: number) {
  const random = createRandom(mix(seed, 20))
  const handler = random.pick(handlers)
  const byPayload = handler === 'message' ? [] : (['uncommitted'] as const)
  const commits = random.chance(0.55)
    ? ('auto' as const)
    : random.pick(['manual', 'manual', 'transaction', 'never', ...byPayload] as const)
  const topics = { orders: random.int(1, 5), ...(random.chance(0.25) && { payments: random.int(1, 2) }) }
  const kinds = { transactions: random.chance(0.3), compaction: random.chance(0.25), retention: random.chance(0.1) }
  const partitions = Object.entries(topics).flatMap(([topic, length]) =>
    Array.from({ length }, (_, id) => ({ topic, id, ...contents(random, kinds) })),
  )
  // A rewind right after a transaction races with its markers. That takes a second member, a listener and a handler that
  // is still busy, so a transactional service gets each of them more often.
  const isTransactional = commits === 'transaction'
  const second = commits !== 'never' &&
    random.chance(isTransactional ? 0.75 : 0.25) && { afterMs: random.int(1, 2000), replaces: random.chance(0.4) }
  // What the handler can do at a chosen record. It never seeks if another consumer joins later (`second`): the
  // rebalance would undo an uncommitted seek, so the expected records would depend on timing.
  const actions = ['throw', 'pause', 'pause and throw', 'slow', ...(second ? [] : ['seek', 'seek'])]
  return {
    assigner: random.chance(0.25) ? random.pick(eager) : ('cooperative' as const),
    cluster: { brokers: random.pick([1, 1, 2, 3]), latency: random.pick([0.3, 1, 10]), partitions: topics.orders },
    ...{ topics, partitions, handler, commits, second },
    handlerMs: random.pick(isTransactional ? [0, 5, 120, 120, 300] : [0, 1, 5, 30, 120]),
    consumer: {
      fromBeginning: random.chance(0.6),
      readUncommitted: random.chance(0.15),
      maxWaitTimeInMs: random.pick([300, 1000, 5000]),
      ...(random.chance(0.15) && { minBytes: random.pick([500, 100_000]) }),
      ...(random.chance(0.25) && { maxBytes: random.pick([300, 2000, 10_000]) }),
      ...(random.chance(0.4) && { maxBytesPerPartition: random.pick([200, 1000, 3000]) }),
      ...(random.chance(0.4) && { heartbeatInterval: random.pick([500, 1000]) }),
      ...(random.chance(0.1) && { maxInFlightRequests: random.pick([1]) }),
      // `factor: 0` turns off the jitter of kafkajs' retries, so that stock and the package get the same delays.
      // Stock adds up unrelated errors, so with the default `retries` it could crash in an outage.
      retry: { retries: 10, factor: 0, initialRetryTime: random.pick([50, 300]) },
    },
    run: {
      autoCommit: commits === 'auto',
      ...(random.chance(0.2) && { autoCommitInterval: random.pick([50, 5000]) }),
      ...(random.chance(0.2) && { autoCommitThreshold: random.pick([1, 7]) }),
      partitionsConsumedConcurrently: random.pick([1, 1, 2, 3, 8]),
      eachBatchAutoResolve: handler === 'bulk' || (handler === 'resolving' && !second && random.chance(0.5)),
    },
    // An incident makes the handler throw, pause, seek or be slow once. It is triggered by an offset and not by a time,
    // so that it hits the same record in the run with stock kafkajs and in the run with the package.
    incidents: Array.from({ length: random.int(0, 3) }, () => {
      const { topic, id } = random.pick(partitions)
      const action = random.pick(actions)
      return {
        key: `${topic}-${id}`,
        offset: random.int(0, 25),
        action,
        ms: random.int(10, 2000),
        back: random.int(0, 12),
      }
    }),
    /** If set, the test waits until all records are read, then seeks to `back` offsets before the partition's end. */
    rewind: !second &&
      random.chance(0.2) && { partition: random.int(0, partitions.length - 1), back: random.int(1, 10) },
    /** Records that are sent one at a time to an idle consumer. */
    probes: Array.from({ length: 4 }, () => ({
      partition: random.int(0, partitions.length - 1),
      afterMs: Math.round(random.logUniform(1, 1500)),
    })),
    /** Stock kafkajs has no partition callbacks, so only the package's run has these. */
    callbacks: someCallbacks(random, 1500),
    /** Each listener of a rebalance event blocks its process for that long. */
    listeners: someListeners(random, 20, isTransactional ? 0.6 : undefined),
    /** From the handler's `afterRecords`-th record on, it fails at every record for `ms`: its database is away. */
    outage: random.chance(0.15) && { afterRecords: random.int(0, 20), ms: random.int(20, 700) },
  }
}

/**
 * Generates the contents of one partition. `backlog` holds the batches that exist before the consumer starts, and
 * `traffic` those that are produced after it has read the backlog. `obsolete` lists the offsets that compaction
 * removes, `start` is the first offset that retention has left, and `committed` is the group's initial offset, or -1.
 */
function contents(
  random: Random,
  { transactions, compaction, retention }: Record<'transactions' | 'compaction' | 'retention', boolean>,
) {
  const batches = (length: number) => {
    const open = new Set<number>()
    const end = (producer: number): Batch => {
      open.delete(producer)
      return { count: 1, producer, marker: random.pick(['commit', 'abort'] as const) }
    }
    const list = Array.from({ length }, (): Batch => {
      const producer = transactions ? random.int(-1, 1) : -1
      if (open.has(producer) && random.chance(0.5)) return end(producer)
      if (producer >= 0) open.add(producer)
      return { count: random.int(1, 6), size: random.pick([1, 40, 200]), producer }
    })
    return [...list, ...[...open].map(end)]
  }
  const backlog = batches(random.pick([0, 1, 4, 10]))
  const end = backlog.reduce((n, { count }) => n + count, 0)
  return {
    backlog,
    traffic: batches(random.int(0, 3)).map(batch => ({ ...batch, afterMs: random.int(1, 200) })),
    obsolete: Array.from({ length: end }, (_, offset) => offset).filter(() => compaction && random.chance(0.5)),
    keepsEmpty: compaction && random.chance(0.3),
    start: retention ? random.int(0, end) : 0,
    committed: random.chance(0.3) ? random.int(0, end) : -1,
  }
}
