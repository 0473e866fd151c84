// A service with partition callbacks goes back to stock kafkajs, as docs/migrating.md#rolling-back says.
import type { ServiceOptions } from '../../driver/service'
import { range, sleep, some } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

function startStock(sim: Testbed) {
  const { assigner } = sim
  sim.assigner = 'stock'
  const service = sim.service()
  sim.assigner = assigner
  return service
}

/** The worst moment of the last deploy: the leader stops just as the first stock pod joins, which then leads. */
const rollsBack =
  (deploys: 1 | 2): Script =>
  async testbed => {
    const why = 'a stock leader gives away partitions that cooperative members still read'
    const breaks = deploys === 1 ? { twoOwners: why, repeatedWithoutCause: why, repeatedAfterCommit: why } : {}
    const sim = testbed({ partitions: 12, breaks })
    const stored = new Set<string>()
    const store = (records: string[]) => records.forEach(each => void stored.add(each))
    function start(options: ServiceOptions) {
      const buffer: string[] = []
      const assignor = { onPartitionsRevoked: () => sleep(200).then(() => store(buffer.splice(0))) }
      const pod = sim.service({ ...options, assignor })
      return pod.start({
        eachMessage: each => sleep(300).then(() => buffer.push(`${each.partition}@${each.message.offset}`)),
      })
    }
    for (const _ of range(3)) await start({})
    const end = sim.stream(200)
    await sleep(10_000)
    if (deploys === 2)
      for (const old of [...sim.services]) {
        await start({ alsoLists: ['sticky'] })
        await sleep(5000).then(old.consumer.disconnect)
      }
    await sleep(10_000)
    // Kafka may choose any member as the next leader.
    Object(sim.group).anyOf = (ids: string[]) => ids.at(-1)
    for (const old of sim.services.slice(-3)) {
      const pod = startStock(sim)
      pod.atNext('JoinGroup', () => pod.atNext('JoinGroup', () => void old.consumer.disconnect()))
      await pod.start({
        eachMessage: each => sleep(300).then(() => store([`${each.partition}@${each.message.offset}`])),
      })
      await sleep(20_000)
    }
    end()
    await sleep(30_000)
    sim.check('lost', sim.sent - stored.size, 0)
    sim.expect({ crashes: 0, members: 3, duplicates: deploys === 1 ? some : 0 })
  }

/** The rollback removes `partitionAssigners`, and leaves the assignor in the code for its probe. */
const keepsProbe: Script = async testbed => {
  const sim = testbed({ records: 1 })
  const unused = sim.modules.plugin.cooperativeStickyAssignor()
  await startStock(sim).start()
  sim.check('readyMs', await sim.timeUntil(() => unused.status().ready), Number.POSITIVE_INFINITY)
  sim.expect({ handled: 1 })
}

export default {
  'rollback: a probe on status().ready never passes, although the stock pod consumes': withoutStock(keepsProbe),
  'rollback: with an eager assignor added first, no record is lost or repeated': withoutStock(rollsBack(2)),
  'rollback: in one deploy, records can be repeated, but none is lost': withoutStock(rollsBack(1)),
} satisfies Scripts
