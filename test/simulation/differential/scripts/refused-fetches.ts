// A broker that withholds records, because its log is damaged, or because the client exceeds its quota.
import { errors } from '../../kafka/protocol'
import { asStock, below, range, sleep, some, statusEachSecond } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'

/** Partition 0 cannot be read for `ms`. The consumer is not restarted after a crash. */
const damagedLog =
  (ms: number, crashes: number): Script =>
  async testbed => {
    const sim = testbed({ records: 3 })
    const pod = await sim.start({}, { retry: { retries: 5, restartOnFailure: async () => false } })
    await sleep(1000)
    sim.cluster.refusals.fetch = errors.corruptMessage
    sim.send()
    const reasons = (await statusEachSecond(pod, ms / 1000)).map(status => status?.reason ?? '')
    sim.cluster.refusals.fetch = 0
    await sleep(10_000)
    sim.check(
      'blamesHandler',
      reasons.some(reason => /handler/.test(reason)),
      false,
    )
    sim.check(
      'errors',
      sim.emitted('CRASH').map(({ error }) => `${error.name}: ${error.message}`),
      asStock,
    )
    sim.expect({ crashes, offsets: range(crashes ? 3 : 4) })
  }

/** The broker refuses each Fetch as a whole, and lists no partition. */
const wholeFetch =
  (error: number, ms: number, crashes: number): Script =>
  async testbed => {
    const sim = testbed({ partitions: 2, records: 1 })
    await sim.start({}, { retry: { restartOnFailure: async () => false } })
    await sleep(1000)
    sim.cluster.sessionRules.error = error
    sim.fill(1)
    await sleep(ms)
    sim.cluster.sessionRules.error = 0
    await sleep(3000).then(() => sim.fill(1))
    await sleep(3000)
    const named = sim.emitted('CRASH').filter(({ error }) => /authoriz/i.test(error.message))
    sim.check('crashesThatNameIt', named.length, crashes)
    sim.expect({ crashes, duplicates: 0, unhandled: crashes ? some : 0 })
  }

/** For two minutes, other clients use up the quota. Each Fetch gets no partition, and has to wait for `throttleMs`. */
const overQuota =
  (throttleMs: number): Script =>
  async testbed => {
    const sim = testbed({ partitions: 2, records: 3 })
    const pod = await sim.start()
    await sleep(1000)
    sim.cluster.fetchThrottleMs = throttleMs
    sim.fill(3)
    const reasons = (await statusEachSecond(pod, 120)).slice(15).map(status => status.reason ?? '')
    sim.check('otherReasons', reasons.filter(reason => !/broker 1 throttles .* quota/.test(reason)).slice(0, 1), [])
    sim.check('metadataRequests', pod.sent('Metadata').length, below(10))
    sim.cluster.fetchThrottleMs = 0
    sim.check('waitMs', await sim.timeUntil(() => sim.unhandled === 0), below(throttleMs + 2000))
    await sleep(2000)
    sim.check('stalledMs', pod.status!.stalledMs, 0)
    sim.expect({ duplicates: 0, crashes: 0, joins: 1 })
  }

export default {
  'refused fetch: a lasting CORRUPT_MESSAGE crashes the consumer': damagedLog(120_000, 1),
  'refused fetch: a brief CORRUPT_MESSAGE does not': damagedLog(3000, 0),
  'refused fetch: a lasting denial of the whole Fetch crashes the consumer': withoutStock(
    wholeFetch(errors.topicAuthorizationFailed, 30_000, 1),
  ),
  'refused fetch: a brief one does not': withoutStock(wholeFetch(errors.topicAuthorizationFailed, 2000, 0)),
  'refused fetch: nor does a lasting error of the session': withoutStock(
    wholeFetch(errors.fetchSessionIdNotFound, 30_000, 0),
  ),
  'refused fetch: lasting throttling has its own reason': withoutStock(overQuota(2000)),
  'refused fetch: so has throttling that outlasts requestTimeout': withoutStock(overQuota(40_000)),
} satisfies Scripts
