// With kafkajs' default options, the package's loop skips no record of a partition without a commit.
import { rebalanceEvents } from '../../driver/events'
import type { RunOptions, ServiceOptions } from '../../driver/service'
import { range, sleep, sum, topic } from '../helpers'
import { type NewGroup, skippedByNewGroup } from '../new-group'
import type { Script, Scripts } from '../script'
import type { Setup, Testbed } from '../testbed'

type Loop = 'cooperative' | 'eager'
const setupOf = (loop: Loop): Setup => ({ brokers: 3, assigner: loop === 'cooperative' ? loop : 'sticky' })
const none = (ours: number) => ours === 0
const endsOf = (sim: Testbed) => sim.cluster.partitions.map(({ end }) => end)

/** Expects that exactly the records from `starts` on were handled. */
function expectAllFrom(sim: Testbed, starts: number[]) {
  const isDue = ({ partition, offset }: Testbed['handled'][number]) => offset >= (starts[partition] ?? 0)
  const handled = new Set(sim.handled.filter(isDue).map(({ partition, offset }) => `${partition}@${offset}`))
  sim.check('skipped', sim.sent - sum(starts) - handled.size, none)
  sim.check('older', sim.handled.filter(each => !isDue(each)).length, none)
}

/** Resolves outside the pod's process, so that the script's timers survive a kill of that process. */
async function startPod(sim: Testbed, run: RunOptions = {}, options?: ServiceOptions) {
  const service = sim.service({ fromBeginning: false, ...options }, rebalanceEvents)
  let hasStarted = false
  void sim.spawn(service, run, service.name).then(() => (hasStarted = true))
  await sim.until(() => hasStarted)
  return service
}

const newGroup =
  (loop: Loop, setup: Setup, group: NewGroup): Script =>
  async testbed => {
    const why = 'the group starts at the end of growing logs, and the script counts the records from there on'
    const sim = testbed({
      ...setupOf(loop),
      partitions: 12,
      records: 10,
      breaks: { lost: why, skipped: why },
      ...setup,
    })
    sim.check('skipped', await skippedByNewGroup(sim, group), none)
  }

/** Of three pods, the leader is killed. Records arrive before its session ends. Only partition 0 has had any before. */
const leaderIsKilled =
  (loop: Loop, afterMs: number, partitions = 6): Script =>
  async testbed => {
    const sim = testbed({ ...setupOf(loop), partitions, records: 10, initialDelay: 3000 })
    const starts = endsOf(sim)
    const pods = await Promise.all(range(3).map(() => startPod(sim)))
    await sleep(1000).then(() => sim.send(0))
    await sleep(afterMs)
    sim.kill(pods.find(({ name }) => sim.group.leader!.startsWith(`${name}-`))!)
    sim.fill(5)
    await sleep(60_000)
    expectAllFrom(sim, starts)
  }

/** The topic grows, the new partitions get records at once, and a new pod joins. */
const topicGrows =
  (loop: Loop): Script =>
  async testbed => {
    const sim = testbed({ ...setupOf(loop), partitions: 2, records: 10 })
    const starts = endsOf(sim)
    await startPod(sim)
    await sleep(1000).then(() => sim.fill(1))
    await sleep(3_000_000)
    sim.createTopic(topic, 6)
    sim.fill(5)
    await startPod(sim)
    await sleep(400_000)
    expectAllFrom(sim, starts)
  }

/** The only pod is a static member. It is killed, and is back within its session. */
const staticMemberIsKilled: Script = async testbed => {
  const sim = testbed({ ...setupOf('cooperative'), partitions: 2, records: 10 })
  const starts = endsOf(sim)
  const start = () => startPod(sim, {}, { assignor: { groupInstanceId: 'a' } })
  const first = await start()
  await sleep(10_000).then(() => sim.kill(first))
  sim.fill(5)
  await sleep(3000).then(start)
  await sleep(60_000)
  expectAllFrom(sim, starts)
}

const scripts: Scripts = {
  'a new cooperative group skips nothing': newGroup('cooperative', {}, { pods: 8, apartMs: 1000, loadMs: 3000 }),
  'a new eager group skips nothing': newGroup('eager', {}, { pods: 8, apartMs: 2000, loadMs: 3000 }),
  'a new eager group with a long load skips nothing': newGroup(
    'eager',
    {},
    { pods: 2, apartMs: 12_000, loadMs: 18_000 },
  ),
  'the leader of 3,000 partitions is killed before their first commit': leaderIsKilled('cooperative', 10_000, 3000),
  'a static member is killed before its first commit': staticMemberIsKilled,
  'an added partition goes to a new pod, eager': topicGrows('eager'),
}
for (const loop of ['cooperative', 'eager'] as const)
  Object.assign(scripts, {
    [`the leader is killed before the first commit, ${loop}`]: leaderIsKilled(loop, 10_000),
    [`the leader is killed after its partitions were quiet for an hour, ${loop}`]: leaderIsKilled(loop, 3_600_000),
  })

export default Object.fromEntries(Object.entries(scripts).map(([name, script]) => [`first commit: ${name}`, script]))
