// `assignor.enforceRebalance()`.
import type { Service, ServiceOptions } from '../../driver/service'
import { below, range, sleep, topic } from '../helpers'
import { type Scripts, withoutStock } from '../script'
import { minutes, Shop } from '../shop'
import type { Setup } from '../testbed'

const enforce = (pod: Service) => pod.assignor!.enforceRebalance()
const codeOf = (pod: Service) =>
  enforce(pod).then(
    () => 'resolves',
    ({ code }) => code,
  )

const movesNothing = (setup: Setup, optionsOf = (_pod: number): ServiceOptions => ({})) =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions: 6, ...setup })
    sim.stream(100)
    for (const pod of range(3)) await sim.start({}, optionsOf(pod)).then(() => sleep(10_000))
    for (const pod of sim.services) {
      const { generation } = sim.group
      const later = sleep(2).then(() => enforce(pod))
      const results = await Promise.all([enforce(pod), enforce(pod), later])
      const seen = results.map(all => all.map(each => [each.generation - generation, Object.keys(each.revoked)]))
      sim.check(
        `what three calls on ${pod.name} resolve with`,
        seen,
        range(3).map(() => [[1, []]]),
      )
      await sleep(5000)
      sim.check(`rounds for ${pod.name}`, sim.group.generation - generation, 1)
    }
    sim.expect({ duplicates: 0 })
  })

/** The first pod has two busy partitions, but is not busy enough to start a round itself. */
const mendsSkew = (caller: number) =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions: 12 })
    const shop = await new Shop(
      sim,
      range(12).map(id => (id === 0 || id === 3 ? 0.2 : 0.05)),
      { recordMs: 250 },
    ).open()
    await minutes(6)
    sim.check('heaviest pod at first', shop.heaviest, ours => ours > 1.5)
    const pod = shop.pods[caller]!
    const last = (await enforce(pod)).at(-1)!
    sim.check('heaviest pod', shop.heaviest, below(1.25))
    sim.check('partitions', last.assigned[topic], pod.status!.assigned[topic]!)
    await minutes(1)
    sim.check('later rounds', sim.group.generation - last.generation, 0)
  })

export default {
  'enforced rebalance: calls share one round, which moves nothing in a balanced group': movesNothing({}),
  'enforced rebalance: so it is with static members': movesNothing({}, pod => ({
    assignor: { groupInstanceId: `pod-${pod}` },
  })),
  'enforced rebalance: so it is in an eager group': movesNothing({ assigner: 'sticky' }),
  'enforced rebalance: the leader resolves when the partitions have moved': mendsSkew(0),
  'enforced rebalance: so does a follower': mendsSkew(2),

  'enforced rebalance: it does not wait for the warm-up of a hand-over': withoutStock(async testbed => {
    const sim = testbed({ partitions: 4 })
    const start = (version: string) => sim.start({}, { assignor: { version, onWarmUp: () => sleep(20_000) } })
    const old = await start('v1')
    await sleep(30_000).then(() => start('v1'))
    await sleep(30_000).then(() => start('v2'))
    await sleep(3000)
    void old.assignor!.handOver({ timeoutMs: 60_000 })
    await sleep(1000)
    for (const pod of sim.services) {
      const { generation } = sim.group
      sim.check(`ms for ${pod.name}`, await sim.time(enforce(pod)), below(4000))
      sim.check(`rounds for ${pod.name}`, sim.group.generation - generation, 1)
    }
  }),
  'enforced rebalance: a call during the start shares the first rebalance': withoutStock(async testbed => {
    const sim = testbed({ partitions: 2, initialDelay: 3000 })
    const pod = sim.service()
    void pod.start()
    await sleep(1000)
    sim.check('partitions', (await enforce(pod)).at(-1)!.assigned[topic], [0, 1])
    sim.check('generation', sim.group.generation, 1)
  }),

  'enforced rebalance: a consumer that does not run says so': withoutStock(async testbed => {
    const sim = testbed({ partitions: 2 })
    await sim.start()
    const pod = sim.service()
    const before = await codeOf(pod)
    await pod.start().then(() => sleep(10_000))
    const [during] = await Promise.all([codeOf(pod), pod.consumer.disconnect()])
    sim.check(
      'codes',
      [before, during, await codeOf(pod)],
      range(3).map(() => 'STICKY_ERR_NOT_RUNNING'),
    )
  }),
  "enforced rebalance: so does one on kafkajs' loop": withoutStock(async testbed => {
    const sim = testbed({ assigner: 'sticky' })
    sim.check('code', await codeOf(await sim.start({}, { defaultLoop: true })), 'STICKY_ERR_KAFKAJS_LOOP')
  }),
} satisfies Scripts
