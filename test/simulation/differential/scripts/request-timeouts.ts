// A broker holds a JoinGroup or a Fetch back on purpose, so kafkajs gives both more time than `requestTimeout`.
import type { ServiceOptions } from '../../driver/service'
import { sleep } from '../helpers'
import type { Script, Scripts } from '../script'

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

export default {
  'request timeouts: a JoinGroup may wait for the group for longer than requestTimeout': heldBack(10_000),
  'request timeouts: a Fetch may wait for maxWaitTimeInMs': heldBack(0, { maxWaitTimeInMs: 8000 }),
} satisfies Scripts
