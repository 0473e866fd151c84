// When REQUEST_TIMEOUT is emitted, on which services have alerts, or exit.
import type { Service, ServiceOptions } from '../../driver/service'
import { sleep } from '../helpers'
import type { Script, Scripts } from '../script'
import type { Testbed } from '../testbed'

/** A broker holds a JoinGroup or a Fetch back on purpose, so kafkajs gives both more time than `requestTimeout`. */
const heldBack =
  (initialDelay: number, options: ServiceOptions = {}): Script =>
  async testbed => {
    const sim = testbed({ records: 3, initialDelay })
    const pod = sim.service({ client: { requestTimeout: 2000 }, ...options })
    let timeouts = 0
    pod.consumer.on(pod.consumer.events.REQUEST_TIMEOUT, () => timeouts++)
    await pod.start()
    await sleep(30_000)
    sim.check('timeouts', timeouts, 0)
    sim.expect({ unhandled: 0, crashes: 0, joins: 1 })
  }

const requestTimeout = 20_000

/** Measures when the first REQUEST_TIMEOUT comes after `fault` has begun, in a pod with traffic. */
async function firstEventMs(sim: Testbed, fault: (pod: Service) => unknown): Promise<number> {
  const pod = await sim.start({}, { maxWaitTimeInMs: 500, client: { requestTimeout } })
  let hasEvent = false
  pod.consumer.on(pod.consumer.events.REQUEST_TIMEOUT, () => (hasEvent = true))
  sim.stream(1000)
  await sleep(5000).then(() => void fault(pod))
  return sim.timeUntil(() => hasEvent, 60_000)
}

const emitsNone =
  (fault: (sim: Testbed, pod: Service) => unknown, brokers = 1): Script =>
  async testbed => {
    const sim = testbed({ brokers, partitions: 3 })
    sim.check('firstEventMs', await firstEventMs(sim, pod => fault(sim, pod)), ms => !Number.isFinite(ms))
  }

/** kafkajs checks its requests once a second, and the oldest may have been sent a poll before the fault. */
const emitsInTime =
  (fault: (sim: Testbed, pod: Service) => unknown): Script =>
  async testbed => {
    const sim = testbed()
    const isInTime = (ms: number, stock: number) => ms > requestTimeout - 1000 && ms < stock + 1500
    sim.check('firstEventMs', await firstEventMs(sim, pod => fault(sim, pod)), isInTime)
  }

const apis = ['Fetch', 'Heartbeat', 'OffsetCommit']
const loss = { what: 'response', silently: true } as const

export default {
  ...Object.fromEntries(
    apis.flatMap(api => [
      [
        `request timeouts: a lost response to ${api} emits none, if the repeat is answered`,
        emitsNone((_, pod) => pod.atNext(api, link => link.lose(loss))),
      ],
      [
        `request timeouts: if every response to ${api} is lost, one comes after requestTimeout`,
        emitsInTime((_, pod) => (pod.process.lossOf = sent => (sent === api ? loss : undefined))),
      ],
    ]),
  ),
  'request timeouts: responses that are held back for less than requestTimeout emit none': emitsNone((sim, pod) =>
    sim.network.cuts.set(pod.name, sim.now + 0.8 * requestTimeout),
  ),
  'request timeouts: a pod that is cut off emits one after requestTimeout': emitsInTime((sim, pod) =>
    sim.network.cuts.set(pod.name, sim.now + 2 * requestTimeout),
  ),
  'request timeouts: a frozen broker emits none, if others take its work over': emitsNone(
    sim => sim.cluster.stop(1, { frozen: true, failOverMs: 6000 }),
    3,
  ),
  'request timeouts: a FindCoordinator that no broker answers emits one after requestTimeout': async testbed => {
    const sim = testbed({ brokers: 3 })
    const pod = sim.service({ client: { requestTimeout } })
    let hasEvent = false
    pod.consumer.on(pod.consumer.events.REQUEST_TIMEOUT, () => (hasEvent = true))
    pod.process.lossOf = api => (/Coordinator/.test(api) ? loss : undefined)
    pod.start().catch(() => {})
    sim.check('firstEventMs', await sim.until(() => hasEvent, 100_000), (ms, stock) => ms < stock + 1500)
  },
  'request timeouts: a round that waits for a killed member emits none': async testbed => {
    const sim = testbed({ partitions: 3 })
    const [pod, killed] = [await sim.start(), await sim.start()]
    await sleep(10_000)
    let timeouts = 0
    pod.consumer.on(pod.consumer.events.REQUEST_TIMEOUT, () => timeouts++)
    sim.kill(killed)
    await sim.start()
    await pod.consumer.disconnect()
    sim.check('timeouts', timeouts, 0)
  },
  'request timeouts: a JoinGroup may wait for the group for longer than requestTimeout': heldBack(10_000),
  'request timeouts: a Fetch may wait for maxWaitTimeInMs': heldBack(0, { maxWaitTimeInMs: 8000 }),
} satisfies Scripts
