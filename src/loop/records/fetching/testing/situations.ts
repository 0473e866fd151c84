import type { Candidate } from '../fetch-budget'
import type { Situation } from '../next-fetch'

/** A wanted partition with a backlog, and with so many bytes in its buffer. */
export const holding = (
  bytes: number,
  buffer: Partial<Candidate['buffer']> = {},
  rest: Partial<Candidate> = {},
): Candidate => ({
  buffer: {
    bytes,
    waitingBytes: bytes,
    isEmpty: bytes === 0,
    hasBacklog: true,
    mayHaveBacklog: true,
    keepsUp: false,
    ...buffer,
  },
  ...{
    resolvesInPart: false,
    needsWholeBatch: false,
    isRepeated: false,
    standing: 'wanted',
    isInFlight: false,
    isUrgent: false,
  },
  ...rest,
})

export const caughtUp = (bytes = 0, rest?: Partial<Candidate>): Candidate =>
  holding(bytes, { keepsUp: true, hasBacklog: false, mayHaveBacklog: false }, rest)

export type Options = Partial<Situation<Candidate> & { concurrency: number; minBytes: number }>

/** `maxBytes` is 1000, `maxBytesPerPartition` 100, and `maxWaitTimeInMs` 5000. The last response has just come. */
export const situationOf = (
  partitions: Candidate[],
  { concurrency = 1, minBytes = 1, ...rest }: Options = {},
): Situation<Candidate> => ({
  limits: {
    fetch: { maxBytes: 1000, minBytes, maxWaitTime: 5000, isolationLevel: 1, rackId: '' },
    maxBytesPerPartition: 100,
    concurrency,
  },
  partitions,
  ...{ hasQuiet: false, recordBatchBytes: 0, idleWorkers: 0, busy: null, inFlight: { maxBytes: 0, backlogs: 0 } },
  ...{ time: 10_000, respondedAt: 10_000, leftOutAt: null, pace: { isUnderQuota: false, shortWaitMs: 40 } },
  ...rest,
})
