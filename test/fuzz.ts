// Feeds random and damaged bytes to every decoder of the package:
//   npx tsx test/fuzz.ts [--count=1000000] [--seed=N]
// Fails if a decoder throws or needs more than 64 MB of heap. What the decoders return is not checked here, but in
// src/protocol/random-bytes.test.ts.

import { parseArgs } from 'node:util'
import { isMainThread, Worker } from 'node:worker_threads'
import * as protocol from '../src/protocol'
import { createRandom } from './simulation/runtime/random'
import { compile } from './support/compile'

const { values: options } = parseArgs({
  options: { count: { type: 'string', default: '1000000' }, seed: { type: 'string', default: String(Date.now()) } },
})
const { int, chance, pick } = createRandom(Number(options.seed))

if (isMainThread) {
  console.log(`seed ${options.seed}, ${options.count} inputs for each decoder`)
  // The worker thread has a heap of 64 MB. If a decoder allocates more, V8 ends the worker and the run fails.
  const resourceLimits = { maxYoungGenerationSizeMb: 24, maxOldGenerationSizeMb: 40 }
  new Worker(compile('test/fuzz.ts'), {
    resourceLimits,
    execArgv: [],
    argv: [`--count=${options.count}`, `--seed=${options.seed}`],
  })
} else fuzz(validSamples())

function fuzz(samples: Uint8Array[]) {
  // Keep 1,000 decoded results in memory at a time, as the leader of a group of 1,000 members would. The heap limit then also
  // catches results that are too large.
  let [names, members] = [new protocol.NameTable(), [] as unknown[]]
  for (let i = 0; i < Number(options.count); i++) {
    if (i % 1000 === 0) [names, members] = [new protocol.NameTable(), []]
    const bytes = i % 2 === 0 ? randomBytes() : damaged(pick(samples))
    try {
      members.push(decodeInEveryWay(bytes, names))
    } catch (cause) {
      throw new Error(`a decoder threw on ${Buffer.from(bytes).toString('hex')}`, { cause })
    }
  }
  console.log('no exception, and the heap stayed within its limit')
}

function decodeInEveryWay(bytes: Uint8Array, names: protocol.NameTable) {
  const subscription = protocol.decodeSubscription(bytes, names)
  return [
    subscription,
    protocol.claimsOf(subscription, 'sticky', names),
    protocol.claimsOf(subscription, 'cooperative-sticky', names),
    protocol.decodeAssignment(bytes, names),
    protocol.decodeStickyUserData(bytes, names),
    protocol.decodeCooperativeUserData(bytes),
  ]
}

/** Returns up to 256 random bytes. Half of the results are mostly 0 to 2, which decoders accept as counts and lengths. */
function randomBytes() {
  const prefersSmall = chance(0.5)
  return new Uint8Array(int(0, 256)).map(() => (prefersSmall && chance(0.75) ? int(0, 2) : int(0, 255)))
}

function damaged(sample: Uint8Array) {
  const bytes = sample.slice()
  for (let changes = int(0, 3); changes > 0; changes--)
    bytes[int(0, bytes.length - 1)] = chance(0.5) ? pick([0, 1, 0x7f, 0x80, 0xff]) : int(0, 255)
  return chance(0.3) ? bytes.subarray(0, int(0, bytes.length)) : bytes
}

function validSamples() {
  const partitions = [
    { topic: 'orders', partitions: [0, 1, 2] },
    { topic: 'audit', partitions: Array.from({ length: 40 }, (_, i) => i) },
  ]
  const fields = { topics: ['orders', 'audit', 'thème'], generationId: 7, rackId: 'r1' }
  const sticky = protocol.encodeStickyUserData(partitions, 7)
  const cooperative = protocol.encodeCooperativeUserData(7)
  const subscriptions = [null, new Uint8Array(0), cooperative, sticky].flatMap(userData => {
    const ownedPartitions = userData === sticky ? [] : partitions
    const bytes = protocol.encodeSubscription({ ...fields, userData, ownedPartitions })
    // Make a sample of each subscription version by overwriting the version number in byte 1. The samples stay valid, because
    // later versions only append fields.
    return [0, 1, 2, 3].map(version => bytes.with(1, version))
  })
  const stickyOfKafkaPython = Uint8Array.from([0, 1, ...sticky])
  return [...subscriptions, protocol.encodeAssignment({ partitions }), sticky, stickyOfKafkaPython, cooperative]
}
