// Tests of what handOver() tells the service and the log. The scenarios test how the partitions move.
import type { Service } from '../../driver/service'
import { errors } from '../../kafka/protocol'
import { joinError } from '../../kafka/roster'
import { at, below, fail, range, sleep } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

const warningsOf = ({ lines }: Service) => lines.filter(({ label }) => label === 'WARN').map(({ event }) => event)

const duringRun = ({ version, others }: { version?: string; others: number }) =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions: 4, latency: 10 })
    const group = await Promise.all(range(others).map(() => sim.start()))
    const outcomes = new Set<string>()
    let takenAfterComplete = 0
    // From before the connection is made, through all rounds, until the member has its share.
    for (const step of range(40)) {
      const service = sim.service({ assignor: { version } })
      await service.subscribe()
      void service.run()
      await sleep(40 * step)
      const { outcome } = await service.assignor!.handOver({ timeoutMs: 500 })
      outcomes.add(outcome)
      await sleep(3000)
      if (outcome === 'complete') takenAfterComplete += service.status!.partitions
      await service.consumer.disconnect()
      await sim.until(() => group.every(other => other.status!.partitions > 0))
    }
    sim.check('outcomes', [...outcomes], ['complete', version ? 'timeout' : 'no-version'])
    sim.check('takenAfterComplete', takenAfterComplete, 0)
  })

const refusesShortSession = (error: number) =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions: 4 })
    const join = sim.group.join.bind(sim.group)
    sim.group.join = (request, reply) =>
      request.sessionTimeout < 10_000 ? reply(joinError(error, request.memberId)) : join(request, reply)
    const old = await sim.start({}, { assignor: { version: '1' } })
    await sim.start({}, { assignor: { version: '2' } })
    sim.check('outcome', (await old.assignor!.handOver()).outcome, 'complete')
    sim.check('warnings', warningsOf(old), ['feature-unavailable'])
  })

/** The process has once stood still for `blockMs`. 70 minutes later it is killed in handOver(). */
const killedLongAfterABlock =
  (blockMs: number): Script =>
  async testbed => {
    const sim = testbed({ partitions: 2 })
    const options = { assignor: { version: '1' }, maxWaitTimeInMs: 20_000 }
    const old = sim.service(options)
    old.process.run(() => void old.start())
    await sleep(5000)
    old.process.freeze(blockMs)
    await sleep(70 * 60_000)
    const other = await sim.start({}, options)
    await sleep(30_000)
    old.process.run(() => void old.assignor!.handOver())
    await sleep(2000)
    old.process.kill()
    sim.check('pauseMs', await sim.timeUntil(() => other.assigned.length === 2), below(10_000))
  }

/** The service seeks past a record at which its handler has thrown three times. `meanwhile` comes ten minutes later. */
const afterPoison = (meanwhile?: (sim: Testbed) => unknown) =>
  withoutStock(async testbed => {
    const sim = testbed({ records: 1 })
    let calls = 0
    const eachMessage = () => {
      if (++calls > 3) return sleep(3000)
      if (calls === 3) old.consumer.seek(at(1))
      return fail('a poison record')
    }
    const old: Service = sim.service({ assignor: { version: '1' } })
    await old.start({ eachMessage })
    await sleep(600_000)
    meanwhile?.(sim)
    await sim.start({}, { assignor: { version: '2' } })
    sim.check('outcome', (await old.assignor!.handOver()).outcome, 'complete')
  })

/** The handler fails until the consumer crashes. `isDue` says when the service calls handOver(). */
const aroundCrash = (isDue: (service: Service) => boolean) =>
  withoutStock(async testbed => {
    const sim = testbed({ records: 1 })
    const options = { retry: { retries: 1, initialRetryTime: 2000 }, assignor: { version: '1' } }
    const service = await sim.start({ eachMessage: () => sim.crashes === 0 && fail('no database') }, options)
    await sim.until(() => isDue(service))
    await service.assignor!.handOver()
    await sleep(30_000)
    sim.check('afterHandOver', [sim.crashes, sim.members, service.status!.partitions], [1, 0, 0])
    await service.consumer.disconnect()
    await service.start()
    await sleep(5000)
    sim.expect({ unhandled: 0 })
  })

/** The emergency switch is rolled out with a new version. Each new pod starts `aheadMs` before an old one stops. */
const rollsOutTheSwitch = (aheadMs: number) =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions: 6 })
    const old = await Promise.all(range(3).map(() => sim.start({}, { assignor: { version: '1' } })))
    const end = sim.stream(250)
    const [outcomes, times] = [new Set<string>(), [] as number[]]
    for (const pod of old) {
      await sleep(15_000)
      void sim.start({}, { keepKafkaJSLoop: true, assignor: { version: '2' } })
      await sleep(aheadMs)
      times.push(await sim.time(pod.assignor!.handOver().then(({ outcome }) => outcomes.add(outcome))))
      await pod.consumer.disconnect()
    }
    await sleep(15_000).then(end)
    await sleep(10_000)
    sim.check('outcomes', [...outcomes], ['unsupported-member'])
    sim.check('longest wait', Math.max(...times), aheadMs > 0 ? 0 : below(2000))
    sim.check('warnings', old.flatMap(warningsOf), [])
    sim.check(
      'true reasons',
      old.filter(pod => pod.hasLogged(/hand-over-skipped.*emergency switch|emergency switch.*hand-over-skipped/))
        .length,
      3,
    )
    sim.check('names the fencing', sim.services.at(-1)!.hasLogged(/transactions are not fenced/), true)
    sim.expect({ unhandled: 0 })
  })

/** One pod has the emergency switch on, and another is replaced by a version without it. */
const besideTheSwitch = withoutStock(async testbed => {
  const sim = testbed({ partitions: 6 })
  const old = await sim.start({}, { assignor: { version: '1' } })
  await sim.start({}, { keepKafkaJSLoop: true, maxWaitTimeInMs: 500, heartbeatInterval: 500 })
  await sleep(15_000).then(() => sim.start({}, { assignor: { version: '2' } }))
  await sleep(3000)
  sim.check('outcome', (await old.assignor!.handOver()).outcome, 'complete')
})

export default {
  'hand-over: an old pod does not wait for a new one with the emergency switch': rollsOutTheSwitch(10_000),
  'hand-over: an old pod stops waiting when a new one with the emergency switch joins': rollsOutTheSwitch(0),
  'hand-over: a pod with the emergency switch does not keep others from handing over': besideTheSwitch,
  'a handOver() in the back-off after a crash cancels the restart': aroundCrash(each => each.hasLogged(/Restarting/)),
  'a handOver() just before a crash cancels the restart': aroundCrash(each => each.hasLogged(/no database/)),

  'handOver() after a seek past a poison record': afterPoison(),
  'handOver() during the first record after a poison one': afterPoison(sim => sim.send()),
  'killed in handOver(), an hour after one long block': withoutStock(killedLongAfterABlock(14_000)),

  'a hand-over is complete although its short session is denied': refusesShortSession(errors.groupAuthorizationFailed),
  'a hand-over is complete although its short session gets the error UNKNOWN': refusesShortSession(-1),

  'the first member takes no partitions after a handOver() during run() is complete': duringRun({
    version: '1',
    others: 0,
  }),
  'a second member takes no partitions after a handOver() during run() is complete': duringRun({ others: 1 }),

  'handOver() during run() is not complete if kafkajs runs its own loop': withoutStock(async testbed => {
    const sim = testbed({ latency: 10 })
    const service = sim.service({ keepKafkaJSLoop: true })
    await service.subscribe()
    const running = service.run()
    sim.check('outcome', (await service.assignor!.handOver()).outcome, 'eager')
    await running
  }),

  'both members say so if a warm-up outlasts the timeoutMs of handOver()': withoutStock(async testbed => {
    const sim = testbed({ partitions: 2 })
    const old = await sim.start({}, { assignor: { version: '1' } })
    const next = await sim.start({}, { assignor: { version: '2', onWarmUp: () => sleep(15_000) } })
    await old.assignor!.handOver()
    await old.consumer.disconnect()
    await sim.until(() => next.status!.partitions === 2)
    sim.check('warnings', [old, next].flatMap(warningsOf), ['hand-over-timeout', 'hand-over-timeout'])
    sim.check('oldSaysWhy', old.hasLogged(/still warming up.*timeoutMs of handOver/), true)
    sim.check('oldBlamesVersion', old.hasLogged(/No successor/), false)
    sim.check('nextSaysWhy', next.hasLogged(/onWarmUp had not finished.*timeoutMs of handOver/), true)
    sim.check('nextClaimsSuccess', next.hasLogged(/s of warm-up/), false)
  }),

  'a member whose handler outlasts the timeoutMs of handOver() blames no successor': withoutStock(async testbed => {
    const sim = testbed({ records: 1 })
    const old = await sim.start({ eachMessage: () => sleep(15_000) }, { assignor: { version: '1' } })
    await sim.start({}, { assignor: { version: '2' } })
    await old.assignor!.handOver()
    sim.check('saysWhy', old.hasLogged(/a handler call.*timeoutMs of handOver/), true)
  }),
} satisfies Scripts
