// The size of a group's record in __consumer_offsets, as docs/migrating.md#large-groups gives it.
import { below, range, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Setup, Testbed } from '../testbed'

const [pods, topics, nameLength] = [4, 40, 30]

/** Each pod gets a partition of each topic, and so names them all. The last pod joins when the others have theirs. */
async function startOnManyTopics(sim: Testbed) {
  for (const id of range(topics - 1)) sim.createTopic(`${topic}-${id}`.padEnd(nameLength, '-'), 2 * pods)
  for (const _ of range(pods)) {
    void sim.start({}, { defaultLoop: true })
    await sleep(15_000)
  }
}

/** The formula of the docs. The simulated coordinator does not count the 200 bytes for a member's ids and timeouts. */
const documentedBytes = (copies: number) => pods * copies * topics * (nameLength + 6) + 8 * topics * 2 * pods

const fits = (copies: number, setup: Setup) =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions: 2 * pods, ...setup })
    let mostBytes = 0
    setInterval(() => {
      if (sim.group.state === 'stable') mostBytes = Math.max(mostBytes, sim.group.bytes)
    }, 5)
    await startOnManyTopics(sim)
    sim.check('mostBytes', mostBytes, below(documentedBytes(copies)))
    sim.expect({ members: pods, crashes: 0 })
  })

const outgrows =
  (setup: Setup): Script =>
  async testbed => {
    const sim = testbed({ partitions: 2 * pods, ...setup })
    sim.group.maxBytes = 0.7 * documentedBytes(3)
    await startOnManyTopics(sim)
    const logs = sim.services.some(pod => pod.hasLogged(/max\.message\.bytes.*group-too-large/))
    const isStock = sim.assigner === 'stock'
    sim.check('isAsDocumented', isStock ? sim.members === pods && sim.crashes === 0 : logs, true)
  }

export default {
  'large group: the formula of the docs is an upper bound': fits(4, {}),
  'large group: it is one for stickyAssignor() too': fits(3, { assigner: 'sticky' }),
  'large group: where only stock fits, the package logs group-too-large': outgrows({}),
  'large group: stickyAssignor() logs that too': outgrows({ assigner: 'sticky' }),
} satisfies Scripts
