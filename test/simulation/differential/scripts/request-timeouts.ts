// When REQUEST_TIMEOUT is emitted, on which services have alerts.
import type { ServiceOptions } from '../../driver/service'
import { sleep } from '../helpers'
import type { Script, Scripts } from '../script'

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

const lost =
  (api: string): Script =>
  async testbed => {
    const sim = testbed()
    const pod = await sim.start({}, { maxWaitTimeInMs: 500 })
    const timedOut: string[] = []
    pod.consumer.on(pod.consumer.events.REQUEST_TIMEOUT, ({ payload }) => timedOut.push(payload.apiName))
    sim.stream(1000)
    pod.atNext(api, link => link.lose({ what: 'response', silently: true }))
    await sleep(40_000)
    sim.check('first', timedOut[0], api)
  }

export default {
  ...Object.fromEntries(
    ['Fetch', 'Heartbeat', 'OffsetCommit'].map(api => [
      `request timeouts: a lost response to ${api} emits one`,
      lost(api),
    ]),
  ),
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
