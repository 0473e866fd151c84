import { expect, test } from '@jest/globals'
import fc from 'fast-check'
import type { Candidate } from './fetch-budget'
import { shortWait } from './fetch-pace'
import { lingerMs, nextFetch } from './next-fetch'
import { caughtUp, holding, type Options, situationOf } from './testing/situations'

/** A request as `main 0,1 5000`: its connection, partitions and wait. Or in how many ms to decide again, or null. */
function next(partitions: Candidate[], options?: Options) {
  const situation = situationOf(partitions, options)
  const { next } = nextFetch(situation)
  if (next === null || typeof next === 'number') return next && next - situation.time
  return `${next.via} ${next.due.map(each => partitions.indexOf(each))} ${next.waitMs}`
}

const { minMs } = shortWait
const idle = { idleWorkers: 1 }
const beside = { ...idle, busy: 'main', inFlight: { maxBytes: 100, backlogs: 0 } } as const
const asked = { isInFlight: true }
const repeated = holding(0, {}, { resolvesInPart: true, needsWholeBatch: true, isRepeated: true })

test.each<[string, Candidate[], Options, string | number | null]>([
  ['a backlog, at once', [holding(0)], {}, 'main 0 5000'],
  ['no backlog, at once for an idle worker', [caughtUp()], idle, 'main 0 5000'],
  ['no backlog, later if all workers are busy', [caughtUp()], {}, lingerMs],
  ['quiet partitions alone', [], { ...idle, hasQuiet: true }, 'main  5000'],
  ['nothing for a partition with records and no backlog', [caughtUp(10)], idle, null],
  ['a repeated batch a moment later', [repeated], idle, minMs],
  ['that at once with a backlog', [repeated, holding(0)], idle, 'main 0,1 5000'],
  ['nothing for a paused one', [holding(0, {}, { standing: 'held' })], idle, null],
  ['briefly beside a lookup', [holding(0), holding(0, {}, { standing: 'starting' })], {}, 'main 0 40'],
  [
    'not before a lookup, with minBytes',
    [holding(0), holding(0, {}, { standing: 'starting at earliest' })],
    { minBytes: 50 },
    null,
  ],
  ['briefly under a quota', [holding(0)], { pace: { isUnderQuota: true, shortWaitMs: 40 } }, `main 0 ${minMs}`],
  [
    'briefly without the backlog of a short poll',
    [holding(0, {}, asked), caughtUp()],
    { ...idle, busy: 'second' },
    `main 1 ${minMs}`,
  ],
  ['the rest of the wait of one that was left out', [caughtUp()], { ...idle, leftOutAt: 8000 }, 'main 0 3000'],
  ['what the long poll lacks', [caughtUp(0, asked), caughtUp()], beside, 'second 1 40'],
  ['of that only backlogs, with minBytes', [caughtUp(), holding(0)], { ...beside, minBytes: 50 }, 'second 1 40'],
  ['that a moment later, beside a full backlog', [holding(100), caughtUp()], beside, minMs],
])('it fetches %s', (_, partitions, options, expected) => expect(next(partitions, options)).toBe(expected))

const upTo = (max: number) => fc.oneof(fc.constant(0), fc.nat(max))
const partitions = fc.array(
  fc
    .tuple(upTo(900), fc.boolean(), fc.boolean())
    .map(([bytes, keepsUp, isUrgent]) => (keepsUp ? caughtUp(bytes) : holding(bytes, {}, { isUrgent }))),
  { minLength: 1, maxLength: 6 },
)
const fields = {
  concurrency: fc.integer({ min: 1, max: 100 }),
  idleWorkers: upTo(100),
  hasQuiet: fc.boolean(),
  recordBatchBytes: upTo(3000),
  minBytes: upTo(500),
  pace: fc.record({ isUnderQuota: fc.boolean(), shortWaitMs: fc.constant(40) }),
}
const runs = { numRuns: 2000 }
const requestIn = (...args: Parameters<typeof situationOf>) => {
  const { next } = nextFetch(situationOf(...args))
  return typeof next === 'number' ? null : next
}

test('no Fetch brings the buffers and the requests under way beyond twice maxBytes', () => {
  const inFlight = fc.record({ maxBytes: upTo(1000), backlogs: upTo(20) })
  const options = fc.record({ ...fields, inFlight, busy: fc.constantFrom('main', 'second') })
  fc.assert(
    fc.property(partitions, options, (all, given) => {
      const request = requestIn(all, given)
      const buffered = all.reduce((sum, { buffer }) => sum + buffer.bytes, 0)
      if (request) expect(buffered + given.inFlight.maxBytes + request.maxBytes).toBeLessThanOrEqual(2000)
    }),
    runs,
  )
})

const emptied = ({ buffer, isUrgent }: Candidate) => (buffer.keepsUp ? caughtUp() : holding(0, {}, { isUrgent }))
const lingered = { respondedAt: 10_000 - lingerMs }

test('once the handlers have emptied the buffers, every partition is fetched, within lingerMs or after the urgent ones', () => {
  fc.assert(
    fc.property(partitions, fc.record(fields), (some, given) => {
      const all = some.map(emptied)
      const request = requestIn(all, { ...given, ...lingered })!
      const hasUrgent = all.some(({ isUrgent }) => isUrgent)
      expect(request.due).toEqual(all.filter(each => !hasUrgent || each.isUrgent || each.buffer.keepsUp))
      expect(request.maxBytes).toBeGreaterThan(0)
    }),
    runs,
  )
})

test('an emptied partition does not wait for a Fetch in flight that lacks it, unless that has backlogs or minBytes', () => {
  const flight = fc.record({
    busy: fc.constantFrom('main', 'second'),
    inFlight: fc.record({ maxBytes: fc.integer({ min: 1, max: 1000 }), backlogs: fc.constant(0) }),
  })
  fc.assert(
    fc.property(partitions, fc.record(fields), flight, (some, given, { busy, inFlight }) => {
      const lacking = some.map(emptied)
      const request = requestIn([caughtUp(0, asked), ...lacking], { ...given, ...lingered, busy, inFlight })
      const hasUrgent = lacking.some(({ isUrgent }) => isUrgent)
      const waitsForMinBytes = busy === 'main' && given.minBytes > 1
      const expected = lacking.filter(({ buffer, isUrgent }) =>
        buffer.keepsUp ? !waitsForMinBytes : isUrgent || !hasUrgent,
      )
      expect(request?.due.filter(({ isInFlight }) => !isInFlight) ?? []).toEqual(expected)
      if (request) expect([request.via === busy, request.maxBytes > 0]).toEqual([false, true])
    }),
    runs,
  )
})

test('a handler that needs a whole batch gets one, however many workers there are', () => {
  fc.assert(
    fc.property(fc.nat(50), fc.record(fields), (length, given) => {
      const needy = holding(0, {}, { resolvesInPart: true, needsWholeBatch: true })
      const all = [needy, ...Array.from({ length }, () => holding(0))]
      const request = requestIn(all, given)!
      expect([request.due[0], request.batchBytes, request.maxBytes >= 100]).toEqual([needy, 100, true])
    }),
    runs,
  )
})
