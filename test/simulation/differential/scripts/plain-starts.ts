// Where the bare stickyAssignor() starts a partition without a commit, with kafkajs' default `fromBeginning: false`.
import { at, fail, range, sleep, sum, topic } from '../helpers'
import { moveOneByOne } from '../maintenance'
import type { Script, Scripts } from '../script'
import type { Setup, Testbed } from '../testbed'

const bare = { defaultLoop: true, fromBeginning: false, metadataMaxAge: 30_000 }
const repeats = "kafkajs' loop repeats records when it joins from within a fetch"
const cluster: Setup = { brokers: 3, assigner: 'sticky', initialDelay: 3000, breaks: { repeatedWithoutCause: repeats } }

const distinct = (sim: Testbed) => new Set(sim.handled.map(({ partition, offset }) => `${partition}@${offset}`)).size

/** Each partition has five records from before the group's start. */
const growsUnderLoad =
  (pods: number): Script =>
  async testbed => {
    const sim = testbed({ ...cluster, partitions: 2 * pods, records: 5, stockFails: true })
    const old = sim.sent
    for (const _ of range(pods)) await sim.start({}, bare).then(() => sleep(7000))
    const end = sim.stream(100)
    for (const size of [3 * pods, 4 * pods]) {
      await sleep(20_000)
      sim.createTopic(topic, size)
      await sleep(60_000)
    }
    end()
    await sleep(20_000)
    sim.check(
      'from before the start',
      sim.handled.filter(each => each.partition < 2 * pods && each.offset < 5).length,
      0,
    )
    sim.check('skipped', sim.sent - old - distinct(sim), 0)
  }

/** The pod has read the metadata at subscribe(). The topic grows and gets records before the pod's run(). */
const growsBeforeTheStart: Script = async testbed => {
  const sim = testbed({ ...cluster, partitions: 2 })
  const pod = sim.service(bare)
  await pod.consumer.connect()
  await pod.consumer.subscribe({ topic })
  sim.createTopic(topic, 4)
  sim.fill(5)
  await sleep(10_000)
  await pod.run()
  await sleep(90_000)
  sim.fill(1)
  await sleep(10_000)
  sim.expect({ offsets: [5, 5, 5, 5] })
}

/** The service stops its consumer, the topic grows, and the group's offsets are deleted before the next run(). */
const growsBetweenRuns: Script = async testbed => {
  const why = 'the group starts anew at the end of the log'
  const sim = testbed({ ...cluster, partitions: 2, breaks: { lost: why, skipped: why } })
  const pod = await sim.start({}, bare)
  await sleep(10_000).then(() => pod.consumer.stop())
  sim.createTopic(topic, 4)
  sim.fill(5)
  sim.group.offsets.deleteTopic(topic)
  await sleep(10_000).then(() => pod.run())
  await sleep(60_000).then(() => sim.fill(1))
  await sleep(10_000)
  sim.expect({ offsets: [5, 5, 5, 5] })
}

/** The topic grows while the handler fails, so that kafkajs restarts the consumer before it notices. */
const growsBeforeACrash: Script = async testbed => {
  const sim = testbed({ ...cluster, brokers: 1, stockFails: true })
  sim.commit(0, 0)
  await sim.start({ eachMessage: () => sim.crashes > 0 || fail('the database is away') }, bare)
  await sleep(1000)
  sim.createTopic(topic, 2)
  sim.fill(5)
  await sleep(90_000)
  sim.expect({ crashes: 1, unhandled: 0 })
}

/** In an added partition, the service seeks to the end, or retention deletes the records at its commit. */
const leavesAlone =
  (cause: 'seek' | 'reset'): Script =>
  async testbed => {
    const why = 'kafkajs goes to the end of the log'
    const sim = testbed({ ...cluster, brokers: 1, breaks: { lost: why, skipped: why, commitWentBack: why } })
    const { consumer } = await sim.start({}, bare)
    await sleep(10_000)
    sim.createTopic(topic, 2)
    await sleep(60_000)
    sim.send(1, 2)
    await sleep(10_000)
    consumer.pause([{ topic }])
    await sleep(10_000)
    sim.send(1, 8)
    if (cause === 'seek') consumer.seek(at(-1, 1))
    else sim.partition(1).start = 5
    consumer.resume([{ topic }])
    await sleep(20_000)
    sim.send(1)
    await sleep(10_000)
    sim.expect({ offsets: [0, 1, 10] })
  }

/** Each partition gets its first record just after it has moved to another broker, when kafkajs joins again. */
const quietPartitionsMove: Script = async testbed => {
  const sim = testbed({ ...cluster, partitions: 12, records: 5, stockFails: true })
  await Promise.all(range(4).map(() => sim.start({}, bare)))
  await sleep(10_000)
  const starts = sum(sim.cluster.partitions.map(({ end }) => end))
  const { reassign } = sim
  sim.reassign = partition => {
    reassign.call(sim, partition)
    sim.send(partition.id)
  }
  await moveOneByOne(sim)
  await sleep(30_000)
  sim.check('sent', sim.sent - starts, count => count > 0)
  sim.check('skipped', sim.sent - starts - distinct(sim), 0)
}

export default {
  'plain starts: one pod reads added partitions from their beginning': growsUnderLoad(1),
  'plain starts: so do three pods': growsUnderLoad(3),
  'plain starts: so do ten pods': growsUnderLoad(10),
  "plain starts: a partition that was added before the group's start starts at its end": growsBeforeTheStart,
  'plain starts: so does one that was added between stop() and run()': growsBetweenRuns,
  'plain starts: an added partition is read from its beginning after a crash too': growsBeforeACrash,
  'plain starts: a seek to the end of an added partition leads there': leavesAlone('seek'),
  'plain starts: an added partition that falls behind its retention is reset as with stock': leavesAlone('reset'),
  'plain starts: no record is skipped when partitions without a commit move': quietPartitionsMove,
} satisfies Scripts
