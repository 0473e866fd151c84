import { expect, test } from '@jest/globals'
import fc from 'fast-check'
import { canonicalPartitions, claimsOf, decodeAssignment, decodeStickyUserData, decodeSubscription, NameTable } from '.'
import { strictAssignment, strictSubscription } from './testing/strict'
import { assignmentBytes, stickyUserDataBytes, subscriptionBytes } from './testing/write'

const numRuns = 2000

const name = fc.oneof(fc.constantFrom('a', 'b', 'orders', '__proto__'), fc.string({ unit: 'binary', maxLength: 8 }))
const entries = fc.array(
  fc.record({ topic: name, partitions: fc.array(fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 }), { maxLength: 4 }) }),
  { maxLength: 4 },
)
const version = fc.constantFrom(0, 1, 2, 3)
const generation = fc.integer({ min: -1, max: 2 ** 31 - 1 })
const stickyUserData = fc
  .tuple(entries, generation, fc.constantFrom('v0' as const, 'v1' as const, 'kafka-python' as const))
  .map(([list, generationId, layout]) => stickyUserDataBytes(list, generationId, layout))
const userData = fc.oneof(fc.constant(null), fc.uint8Array({ maxLength: 12 }), stickyUserData)

const subscriptionFields = fc.record({
  version,
  topics: fc.array(name, { maxLength: 4 }),
  userData,
  ownedPartitions: entries,
  generationId: generation,
  rackId: fc.option(name),
})
const subscription = subscriptionFields.map(subscriptionBytes)
const assignment = fc.tuple(entries, userData).map(([list, bytes]) => assignmentBytes(list, bytes))

/** Generates corrupted messages from valid ones: a few bytes are overwritten, bytes are appended, or the end is cut off. */
const damaged = (valid: fc.Arbitrary<Uint8Array>): fc.Arbitrary<Uint8Array> =>
  fc
    .record({
      bytes: valid,
      changes: fc.array(
        fc.record({
          at: fc.nat(),
          value: fc.oneof(fc.constantFrom(0, 1, 0x7f, 0x80, 0xff), fc.integer({ min: 0, max: 255 })),
        }),
        { maxLength: 3 },
      ),
      cut: fc.option(fc.nat()),
      tail: fc.uint8Array({ maxLength: 4 }),
    })
    .map(({ bytes, changes, cut, tail }) => {
      // kafkajs passes the bytes as a view into a larger buffer. The test does the same, to catch reads outside the view.
      const copy = Uint8Array.from([0xff, ...bytes, ...tail, 0xff]).subarray(1, -1)
      for (const { at, value } of changes) if (copy.length > 0) copy[at % copy.length] = value
      return cut === null ? copy : copy.subarray(0, cut % (copy.length + 1))
    })

const anyBytes = (valid: fc.Arbitrary<Uint8Array>) => fc.oneof(fc.uint8Array({ maxLength: 64 }), damaged(valid))

function attempt<T>(read: () => T): T | null {
  try {
    return read()
  } catch {
    return null
  }
}

test('a subscription decodes as in the strict decoder, and has a problem exactly when the strict decoder throws', () => {
  // A NameTable caches decoded topic names. All runs share one, as on a leader, to catch a cache that returns the wrong name.
  const names = new NameTable()
  const property = fc.property(anyBytes(subscription), bytes => {
    const decoded = decodeSubscription(bytes, names)
    expect(claimsOf(decoded, 'sticky', names)).toEqual(claimsOf(decodeSubscription(bytes), 'sticky'))
    const strict = attempt(() => strictSubscription(bytes))
    expect(decoded.problem === null).toBe(strict !== null)
    if (!strict) return expect(decoded.ownedPartitions).toEqual([])
    const userData = strict.userData && new Uint8Array(strict.userData)
    const generationId = strict.generationId < 0 ? null : strict.generationId
    expect(decoded).toEqual({ ...strict, userData, generationId, problem: null })
  })
  fc.assert(property, { numRuns })
})

test('an assignment decodes as in the strict decoder, and has a problem exactly when the strict decoder throws', () => {
  const property = fc.property(anyBytes(assignment), bytes => {
    const decoded = decodeAssignment(bytes)
    const strict = attempt(() => strictAssignment(bytes))
    if (decoded.problem?.reason !== 'negative-partition') expect(decoded.problem === null).toBe(strict !== null)
    if (strict) expect(decoded.partitions).toEqual(canonicalPartitions(strict.partitions))
  })
  fc.assert(property, { numRuns })
})

test('malformed sticky userData claims nothing and never throws', () => {
  const property = fc.property(anyBytes(stickyUserData), bytes => {
    const { partitions, problem } = decodeStickyUserData(bytes)
    if (problem) expect(partitions).toEqual([])
  })
  fc.assert(property, { numRuns })
})
