// Runs the text of the two examples that pause, each as it is and in the naive form that it warns of.
import { launch, type World } from '../examples/launch'
import { changed, read } from '../examples/source'
import { fail, sleep, some, sum } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

const worldOf = (sim: Testbed, mailer: object): World => ({
  sim,
  files: new Map(),
  output: new Set(),
  before() {},
  modules: { './mailer': mailer },
})

const backPressure = () => read('examples/back-pressure.js')
const resumingPaused = () => changed(backPressure(), /for \(const resume of .*/, 'consumer.resume(consumer.paused())')

/** Both partitions are paused. One is with a visitor when the queue empties, and then comes back. */
const pausedPartitionReturns =
  (code: () => string, unreadPartitions: number): Script =>
  async testbed => {
    const sim = testbed({ partitions: 2, records: 100 })
    let isDown = true
    const world = worldOf(sim, { deliver: () => (isDown ? fail('the mail service is away') : sleep(10)) })
    await launch(world, 'first', code())
    await sleep(10_000)
    sim.check('records in the queue, with the one at which the second partition pauses', sim.handled.length, 51)
    const stopVisitor = await launch(world, 'visitor', code())
    await sleep(10_000)
    sim.check('partitions of the first pod', sim.services[0]!.status!.partitions, 1)
    isDown = false
    await sleep(10_000)
    await stopVisitor()
    sim.fill(5)
    await sleep(120_000)
    sim.check('unread partitions', sim.committed.filter(offset => offset < 105).length, unreadPartitions)
    sim.expect({ crashes: 0 })
  }

const rateLimit = () => read('examples/rate-limit.js')
const throwing = () => changed(rateLimit(), /(?<=retryAfterMs\)\s+)return/, "throw new Error('too many requests')")
const onKafkaJSLoop = () =>
  changed(rateLimit(), 'cooperativeStickyAssignor()', "require('kafkajs-sticky-assignor').stickyAssignor()")

/** The API takes three mails, and then none for ten minutes. In that time, a visitor comes and goes. */
async function limitForMinutes(sim: Testbed, code: string) {
  let [quota, sent, refused] = [3, 0, 0]
  async function send() {
    await sleep(20)
    if (sent < quota) return { id: sent++ }
    refused++
    return { retryAfterMs: 5000 }
  }
  const world = worldOf(sim, { send })
  await launch(world, 'first', code)
  await sleep(120_000)
  const stopVisitor = await launch(world, 'visitor', code)
  await sleep(120_000)
  await stopVisitor()
  await sleep(360_000)
  const atEndOfLimit = { refused, committed: sum(sim.committed.map(offset => Math.max(offset, 0))) }
  const { healthy } = sim.services[0]!.status!
  quota = Number.POSITIVE_INFINITY
  await sleep(60_000)
  return { ...atEndOfLimit, healthy, sent }
}

const outlastsLimit =
  (code: () => string): Script =>
  async testbed => {
    const sim = testbed({ partitions: 2, records: 10 })
    const { refused, committed, healthy, sent } = await limitForMinutes(sim, code())
    // Each of the two partitions asks once in 5 s, and once more after each of its moves.
    sim.check('refused', refused, count => count > 0 && count <= 2 * (600 / 5 + 4))
    sim.check('committed in the limit', committed, 3)
    sim.check('healthy in the limit', healthy, true)
    sim.check('sent', sent, sim.sent)
    sim.expect({ crashes: 0, committed: [10, 10] })
  }

const crashesInLimit: Script = async testbed => {
  const sim = testbed({ partitions: 2, records: 10 })
  await limitForMinutes(sim, throwing())
  sim.expect({ crashes: some })
}

export default {
  'example: back-pressure.js reads a partition that is paused, leaves and comes back': withoutStock(
    pausedPartitionReturns(backPressure, 0),
  ),
  'example: back-pressure.js would never read that partition if it resumed only paused()': withoutStock(
    pausedPartitionReturns(resumingPaused, 1),
  ),
  'example: rate-limit.js outlasts a limit of ten minutes without a CRASH': withoutStock(outlastsLimit(rateLimit)),
  "example: rate-limit.js outlasts that limit on kafkajs' loop too": withoutStock(outlastsLimit(onKafkaJSLoop)),
  'example: rate-limit.js would crash in that limit if it threw after its pause': withoutStock(crashesInLimit),
} satisfies Scripts
