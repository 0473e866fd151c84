// Feeds random and damaged bytes to every decoder of the package:
//   npx tsx test/fuzz.ts [--count=1000000] [--seed=N]
// Fails if a decoder throws, disagrees with a strict reference decoder, or needs more than 64 MB of heap.

import { deepEqual, equal } from 'node:assert/strict'
import { parseArgs } from 'node:util'
import { isMainThread, Worker } from 'node:worker_threads'
import * as protocol from '../src/protocol'
import { strictAssignment, strictSubscription } from '../src/protocol/testing/strict'
import { assignmentBytes, stickyUserDataBytes, subscriptionBytes } from '../src/protocol/testing/write'
import { decodeCooperativeUserData, decodeStickyUserData } from '../src/protocol/user-data'
import { createRandom } from './simulation/runtime/random'
import { compile } from './support/compile'

const { values: options } = parseArgs({
  options: { count: { type: 'string', default: '1000000' }, seed: { type: 'string', default: String(Date.now()) } },
})
const { int, chance, pick } = createRandom(Number(options.seed))
const upTo = <Item>(most: number, item: () => Item) => Array.from({ length: int(0, most) }, item)

if (isMainThread) {
  console.log(`seed ${options.seed}, ${options.count} inputs for each decoder`)
  // The worker thread has a heap of 64 MB. If a decoder allocates more, V8 ends the worker and the run fails.
  const resourceLimits = { maxYoungGenerationSizeMb: 24, maxOldGenerationSizeMb: 40 }
  const argv = [`--count=${options.count}`, `--seed=${options.seed}`]
  new Worker(compile('test/fuzz.ts'), { resourceLimits, execArgv: [], argv })
} else {
  for (let left = Number(options.count); left > 0; left -= 1000) decodeGroup(Math.min(left, 1000))
  console.log('no exception, no disagreement, and the heap stayed within its limit')
}

/**
 * Decodes with one `NameTable` and keeps all results, as the leader of a group would. That catches a cache that returns
 * the wrong name, and results that are too large for the heap.
 */
function decodeGroup(size: number) {
  const names = new protocol.NameTable()
  const samples = Array.from({ length: 50 }, validSamples).flat()
  return Array.from({ length: size }, (_, i) => {
    // kafkajs passes the bytes as a view into a larger buffer. The same is done here, to catch reads outside the view.
    const content = i % 2 === 0 ? randomBytes() : damaged(pick(samples))
    const bytes = Uint8Array.from([0xff, ...content, 0xff]).subarray(1, -1)
    try {
      return decodeInEveryWay(bytes, names)
    } catch (cause) {
      throw new Error(`a decoder failed on ${Buffer.from(bytes).toString('hex')}`, { cause })
    }
  })
}

function decodeInEveryWay(bytes: Uint8Array, names: protocol.NameTable) {
  const subscription = protocol.decodeSubscription(bytes, names)
  const strict = strictSubscription(bytes)
  if (strict) deepEqual(subscription, { ...strict, problem: null })
  else deepEqual([subscription.problem !== null, subscription.ownedPartitions], [true, []])
  const claims = protocol.claimsOf(subscription, 'sticky', names)
  deepEqual(claims, protocol.claimsOf(protocol.decodeSubscription(bytes), 'sticky'))

  const assignment = protocol.decodeAssignment(bytes, names)
  const assigned = strictAssignment(bytes)?.partitions
  if (assignment.problem?.reason !== 'negative-partition') equal(assignment.problem === null, assigned !== undefined)
  if (assigned) deepEqual(assignment.partitions, protocol.canonicalPartitions(assigned))

  const sticky = decodeStickyUserData(bytes, names)
  if (sticky.problem) deepEqual(sticky.partitions, [])
  const cooperative = [protocol.claimsOf(subscription, 'cooperative-sticky', names), decodeCooperativeUserData(bytes)]
  return [subscription, claims, assignment, sticky, cooperative]
}

/** Returns up to 256 random bytes. Half the results are mostly 0 to 2, which decoders accept as counts and lengths. */
function randomBytes() {
  const prefersSmall = chance(0.5)
  return upTo(256, () => (prefersSmall && chance(0.75) ? int(0, 2) : int(0, 255)))
}

/** Appends a few bytes, overwrites a few, and may cut off the end. */
function damaged(sample: Uint8Array) {
  const bytes = [...sample, ...upTo(4, () => int(0, 255))]
  for (let changes = int(0, 3); changes > 0; changes--)
    bytes[int(0, bytes.length - 1)] = chance(0.5) ? pick([0, 1, 0x7f, 0x80, 0xff]) : int(0, 255)
  return chance(0.3) ? bytes.slice(0, int(0, bytes.length)) : bytes
}

function validSamples() {
  const anyText = () => String.fromCodePoint(...upTo(8, () => int(0, pick([0x7f, 0x10ffff]))))
  const name = () => pick(['a', 'b', 'orders', '__proto__', anyText(), anyText()])
  const anyInt = () => pick([int(-1, 40), int(-(2 ** 31), 2 ** 31 - 1)])
  const ownedPartitions = upTo(4, () => ({ topic: name(), partitions: upTo(pick([4, 4, 40]), anyInt) }))
  const sticky = stickyUserDataBytes(ownedPartitions, anyInt(), pick(['v0', 'v1', 'kafka-python'] as const))
  const cooperative = protocol.encodeCooperativeUserData(anyInt())
  const userData = pick([null, Uint8Array.from(upTo(12, () => int(0, 255))), cooperative, sticky])
  const fields = { topics: upTo(4, name), userData, ownedPartitions, generationId: anyInt() }
  const rackId = pick([null, name()])
  const subscriptions = [0, 1, 2, 3].map(version => subscriptionBytes({ ...fields, rackId, version }))
  return [...subscriptions, assignmentBytes(ownedPartitions, userData), sticky, cooperative]
}
