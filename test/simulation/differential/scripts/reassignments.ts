// The plain assigner, with default options, while partitions move to other brokers and topics grow. kafkajs joins from
// within a fetch in both cases.
import type { AssignorOptions, RebalanceReport } from '../../../../src'
import type { ServiceOptions } from '../../driver/service'
import { errors } from '../../kafka/protocol'
import { atMost, below, range, sleep, some, topic } from '../helpers'
import { costOf, grow, type Maintenance, moveAtOnce, moveOneByOne, moveWithStaleMetadata } from '../maintenance'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Setup, Testbed } from '../testbed'

const plainWith = (assignor: AssignorOptions) => ({ defaultLoop: true, assignor })
const plain = plainWith({})
const cluster: Setup = { brokers: 3, partitions: 6, assigner: 'sticky' }
const withJoins: Setup = {
  ...cluster,
  breaks: { repeatedWithoutCause: "kafkajs' loop repeats records when it joins from within a fetch" },
}
const startingTogether: Setup = { ...cluster, partitions: 12, initialDelay: 3000 }

const costsAsWithStock =
  (pods: number, maintenance: Maintenance, spareDuplicates = 10): Script =>
  async testbed => {
    const sim = testbed({ ...withJoins, partitions: 3 * pods, initialDelay: 3000 })
    await Promise.all(range(pods).map(() => sim.start({}, plain)))
    const { rebalances, meanWaitMs } = await costOf(sim, maintenance)
    sim.check('rebalances', rebalances, atMost(1.5, 2))
    sim.check('mean wait', meanWaitMs, atMost(1.5, 200))
    sim.expect({ unhandled: 0, duplicates: atMost(1.5, spareDuplicates) })
  }

const deploy: Maintenance = async sim => {
  for (const old of [...sim.services]) {
    await sim.start({}, plain)
    await sleep(5000)
    await old.consumer.disconnect()
  }
}

/** On either side, about every sixth move costs half a second of mean wait. So a single move would compare luck. */
const moveAtOnceOften: Maintenance = async sim => {
  for (const _ of range(8)) await Promise.all([moveAtOnce(sim), sleep(15_000)])
}

const moveInDeploy: Maintenance = sim => Promise.all([deploy(sim), moveOneByOne(sim)])

/** Starts a leader and a follower, with traffic. */
async function startPair(sim: Testbed, options: ServiceOptions = plain, ofFollower = options) {
  await sim.start({}, options)
  const follower = await sim.start({}, ofFollower)
  const end = sim.stream(200)
  await sleep(10_000)
  const { generation } = sim.group
  return {
    follower,
    end,
    rebalances: () => sim.group.generation - generation,
    /** Moves some of the follower's partitions, and gives the group time to settle. */
    move(count = 1) {
      for (const id of follower.assigned.slice(0, count)) sim.reassign(sim.partition(id))
      sim.cluster.publish(0)
      return sleep(20_000)
    },
    /** Makes the follower join from within a fetch, and gives the group time to settle. */
    async growTopic() {
      sim.growTopics(sim.partition(follower.assigned[0]))
      await sleep(20_000)
      sim.expect({ joinsInFetches: some })
    },
    async expectAllHandled() {
      end()
      await sleep(30_000)
      sim.expect({ unhandled: 0, crashes: 0 })
    },
  }
}

const followersPartitionsMove =
  (options: ServiceOptions, noReplicaError = errors.notLeader): Script =>
  async testbed => {
    const sim = testbed(withJoins)
    sim.cluster.noReplicaError = noReplicaError
    const { follower, move, rebalances, end } = await startPair(sim, options)
    for (const count of [1, 2, 3]) await move(count)
    await sleep(30_000).then(end)
    await sleep(30_000)
    sim.check('has met a former leader', follower.hasLogged(/Response Fetch/), true)
    // REPLICA_NOT_AVAILABLE crashes kafkajs by chance, at most once for each of the three moves, and then it joins again.
    const isLuck = noReplicaError === errors.replicaNotAvailable
    sim.check('rebalances', rebalances(), isLuck ? below(7) : atMost(1))
    sim.expect({ unhandled: 0, crashes: isLuck ? below(4) : atMost(1) })
  }

/** A pod joins as the topic grows, so that each of the leader's fetchers joins, all in one generation. */
const reportsOnce: Script = async testbed => {
  const sim = testbed(startingTogether)
  let counted = 0
  const options = plainWith({ onRebalance: ({ countedMoves }) => void (counted += countedMoves) })
  const start = () => sim.start({}, { ...options, metadataMaxAge: 4000 })
  await Promise.all(range(3).map(start))
  await sleep(20_000)
  void start()
  await sleep(100)
  sim.createTopic(topic, 13)
  await sleep(60_000)
  const lines = sim.services.flatMap(pod => pod.lines).filter(({ event }) => event === 'rebalance')
  sim.check('repeated lines', lines.length - new Set(lines.map(line => line.generation)).size, 0)
  sim.check('counted', counted, 3)
  sim.expect({ joinsInFetches: some })
}

/** The topic comes back on other brokers, with more records than before. */
const topicIsRecreated =
  (asItIsDeleted?: (sim: Testbed) => unknown): Script =>
  async testbed => {
    const sim = testbed({ ...withJoins, records: 20, initialDelay: 3000 })
    await Promise.all(range(3).map(() => sim.start({}, plain)))
    await sleep(21_000)
    const leaders = sim.cluster.partitions.map(({ leader }) => leader)
    await asItIsDeleted?.(sim)
    sim.recorder.topicDeleted(topic)
    sim.cluster.deleteTopic(topic)
    sim.cluster.publish(0)
    await sleep(2500)
    sim.cluster.grow(topic, leaders.length)
    sim.recorder.topicCreated(topic)
    for (const each of sim.cluster.partitions) sim.reassign(Object.assign(each, { leader: leaders[each.id]! }))
    sim.handled.length = 0
    sim.fill(30)
    await sleep(90_000)
    sim.expect({ unhandled: atMost(1) })
  }

/** The brokers give up the partitions before the metadata lack the topic. So no Fetch finds the topic missing. */
const giveUpPartitions = (sim: Testbed) => moveAtOnce(sim).then(() => sim.cluster.publish(0))

/** Only the fetches find the topic missing, because the metadata requests after them are cut off. */
function cutMetadata({ services }: Testbed) {
  for (const pod of services) {
    pod.onRequest = (api, link) => api === 'Metadata' && link.reset(true)
    setTimeout(() => (pod.onRequest = null), 2500)
  }
}

/** The former leaders go on serving fetches, so only the ListOffsets after the next rebalance meets them. */
const leadersChangeBeforeFirstCommit =
  (unsureMs: number): Script =>
  async testbed => {
    const sim = testbed(startingTogether)
    const start = () => sim.start({}, { ...plain, fromBeginning: false })
    await Promise.all(range(3).map(start))
    await sleep(10_000)
    const { generation } = sim.group
    for (const each of sim.cluster.partitions) sim.cluster.moveLeader(each, (each.leader % 3) + 1)
    await sleep(1000)
    // This is what kafkajs' version of ListOffsets gets from a new leader that is unsure of the log's end (KIP-207).
    if (unsureMs > 0) sim.cluster.distortLatest = { error: errors.leaderNotAvailable }
    await start()
    await sleep(unsureMs)
    sim.cluster.distortLatest = undefined
    await sleep(30_000)
    sim.fill(5)
    await sleep(10_000)
    sim.check('refused pods', sim.services.filter(pod => pod.hasLogged(/Response ListOffsets/)).length, some)
    // kafkajs joins again after each refusal. The seed decides how often: 3 to 11 times, with or without the package.
    sim.check('rebalances', sim.group.generation - generation, unsureMs > 0 ? below(15) : 1)
    sim.expect({ unhandled: 0, crashes: 0 })
  }

/** The metadata stay stale for longer than the session. kafkajs sends its requests without a pause then. */
const metadataStayStale: Script = async testbed => {
  // The leader takes the partition over at the end, and then joins from within its fetches.
  const sim = testbed({ ...withJoins, latency: 2 })
  const maxWaitTimeInMs = 500
  const { follower, rebalances, expectAllHandled } = await startPair(sim, { ...plain, maxWaitTimeInMs })
  await expectAllHandled()
  void moveWithStaleMetadata(sim, 60_000)
  await sleep(5000)
  const [since, { length }, seconds] = [sim.now, follower.requests, 40]
  await sleep(seconds * 1000)
  sim.check('has met the former leader', follower.hasLogged(/Response Fetch/), true)
  sim.check('requests in a second', (follower.requests.length - length) / seconds, atMost(1.1))
  sim.check('seconds between heartbeats', seconds / follower.emitted('HEARTBEAT', since).length, below(4))
  sim.check('rebalances', rebalances(), 0)
  // Any disconnect() of kafkajs waits for the fetches from the other brokers, and then for its LeaveGroup.
  sim.check('disconnect()', await sim.time(follower.consumer.disconnect()), below(maxWaitTimeInMs + 50))
  sim.fill(5)
  await expectAllHandled()
}

/**
 * Without traffic, no commit fails while the coordinator loads. Failing commits crash stock kafkajs too, and so can the
 * joins after a topic has grown, because kafkajs tries those again in each fetch.
 */
const coordinatorLoads =
  (broker: number, trouble: 'move' | 'growTopic'): Script =>
  async testbed => {
    const sim = testbed(withJoins)
    const pair = await startPair(sim)
    await pair.expectAllHandled()
    sim.cluster.moveCoordinator(broker, 16_000)
    await pair[trouble]()
    sim.fill(5)
    await sleep(30_000)
    sim.expect({ unhandled: 0, members: 2, ...(trouble === 'move' && { crashes: 0 }) })
  }

/** The coordinator answers nothing from the first request with which the follower joins again. */
const coordinatorFreezes: Script = async testbed => {
  const sim = testbed(cluster)
  const { follower, expectAllHandled } = await startPair(sim)
  await expectAllHandled()
  sim.growTopics(sim.partition(follower.assigned[0]))
  await new Promise(resolve => follower.atNext('FindCoordinator', resolve))
  follower.onRequest = (api, link) => /Group|Heartbeat/.test(api) && (link.respond = () => {})
  await sleep(100)
  const ms = await sim.time(follower.consumer.disconnect(), 300_000)
  sim.check('disconnect() has waited for a timeout', ms > 30_000, true)
  // The simulation checks kafkajs' timeouts once a second.
  sim.check('disconnect()', ms, atMost(1, 1000))
}

const scaleOut: Script = async testbed => {
  // With one broker, kafkajs has one fetcher, and so logs one refused heartbeat for each member and rebalance.
  const sim = testbed({ ...cluster, brokers: 1 })
  for (const _ of range(5)) await sim.start({}, plain).then(() => sleep(10_000))
  const lines = sim.services.flatMap(({ lines }) => lines).filter(({ label }) => label === 'ERROR')
  sim.check('errors', lines.length, atMost(1))
}

const reportsOnlyRebalances: Script = async testbed => {
  const sim = testbed(withJoins)
  const [measured, reports]: [string[], RebalanceReport[]] = [[], []]
  const measure = (name: string) => () => void measured.push(name)
  const assignor: AssignorOptions = {
    onRebalance: report => reports.push(report),
    stormWatch: { rebalances: 2, moves: 2 },
    metrics: {
      rebalanced: measure('rebalanced'),
      stormed: measure('stormed'),
      ended: measure('ended'),
      callbackFailed: measure('callbackFailed'),
    },
  }
  const { follower, move } = await startPair(sim, plain, plainWith(assignor))
  const { length } = follower.lines
  for (const i of range(10)) await move(1 + (i % 3))
  sim.check('reports', reports.length, 1)
  sim.check('metrics', [...measured], ['rebalanced'])
  sim.check('lines of the package', follower.lines.slice(length).filter(({ event }) => event).length, 0)

  await sim.start({}, plain)
  await sleep(10_000)
  sim.check('moved next', sim.services[0]!.lines.findLast(({ event }) => event === 'rebalance')!.moved, 2)
}

/** A pod joins, and the follower finds that the topic has grown before a heartbeat has told it of that rebalance. */
const growsInRebalance: Script = async testbed => {
  const sim = testbed(withJoins)
  const { follower, growTopic, rebalances, expectAllHandled } = await startPair(sim)
  await expectAllHandled()
  await new Promise(resolve => follower.on('HEARTBEAT', resolve))
  const before = follower.assigned
  void sim.start({}, plain)
  await sim.until(() => sim.group.state === 'preparing')
  await growTopic()
  sim.check('kept', follower.assigned, before.slice(0, 2))
  sim.check('rebalances', rebalances(), 1)
  sim.fill(5)
  await expectAllHandled()
}

const followersTopicGrows: Script = async testbed => {
  const sim = testbed(cluster)
  await sim.start({}, plain)
  sim.createTopic('payments', 2)
  const follower = await sim.start({}, { ...plain, metadataMaxAge: 10_000 })
  await sleep(10_000)
  sim.createTopic('payments', 4)
  await sleep(40_000)
  sim.check('payments', follower.emitted('GROUP_JOIN').at(-1)!.memberAssignment.payments, range(4))
  sim.expect({ joinsInFetches: some })
}

/** Retention has deleted the committed offset. Unlike a former leader's error, that one has to reach kafkajs. */
const offsetIsOutOfRange: Script = async testbed => {
  const sim = testbed({ assigner: 'sticky', records: 10 })
  sim.commit(0, 2)
  sim.partition().start = 5
  sim.recorder.add({ type: 'reset', topic, partition: 0, offset: 5 })
  await sim.start({}, plain)
  await sleep(20_000)
  sim.expect({ offsets: range(5, 5), crashes: 0 })
}

const scripts: Scripts = {
  '4 pods rebalance as rarely as with stock while partitions move one by one': costsAsWithStock(4, moveOneByOne),
  '12 pods rebalance as rarely as with stock while partitions move one by one': costsAsWithStock(12, moveOneByOne),
  '12 pods rebalance as rarely as with stock if all partitions move at once': costsAsWithStock(12, moveAtOnceOften, 20),
  '12 pods rebalance as rarely as with stock in a deploy': costsAsWithStock(12, deploy),
  '12 pods rebalance as rarely as with stock in a deploy while partitions move': costsAsWithStock(12, moveInDeploy),
  '12 pods that have started together rebalance as rarely as with stock if the topic grows': costsAsWithStock(12, grow),
  "a follower's moves cause only a few rebalances, as with stock": followersPartitionsMove(plain),
  'nor do they on Kafka 2.4': followersPartitionsMove(plain, errors.replicaNotAvailable),
  'nor do they under the emergency switch': followersPartitionsMove({ keepKafkaJSLoop: true }),
  'nor do they in a fallback': followersPartitionsMove({ alsoLists: ['foreign'] }),
  'a leader whose fetchers all join reports the rebalance once': withoutStock(reportsOnce),
  'no more records of a recreated topic are skipped than with stock': topicIsRecreated(),
  'no more records of a recreated topic are skipped than with stock if only the metadata have lacked it':
    topicIsRecreated(giveUpPartitions),
  'no more records of a recreated topic are skipped than with stock if only a Fetch has missed it':
    topicIsRecreated(cutMetadata),
  'a pod joins with one rebalance after partitions without a commit have got new leaders':
    leadersChangeBeforeFirstCommit(0),
  "new leaders that are unsure of their logs' ends cause no more rebalances than with stock":
    leadersChangeBeforeFirstCommit(500),
  'stale metadata cause no more requests than with stock, no lost session and no slow disconnect()': metadataStayStale,
  'nobody crashes if a new coordinator loads for 16 s': coordinatorLoads(2, 'move'),
  'nobody crashes if the same coordinator loads for 16 s': coordinatorLoads(1, 'move'),
  'reading goes on if the topic grows while a new coordinator loads': withoutStock(coordinatorLoads(2, 'growTopic')),
  'reading goes on if the topic grows while the same coordinator loads': withoutStock(coordinatorLoads(1, 'growTopic')),
  'disconnect() takes no longer than with stock if the coordinator freezes': coordinatorFreezes,
  'an offset out of range is reset as with stock': offsetIsOutOfRange,
  'a scale-out logs no more errors than with stock': scaleOut,
  'moves leave no trace in the reports': withoutStock(reportsOnlyRebalances),
  'a follower that joins from within a fetch during a rebalance keeps its share': withoutStock(growsInRebalance),
  'new partitions of a topic that the leader does not read get an owner': withoutStock(followersTopicGrows),
}

export default Object.fromEntries(Object.entries(scripts).map(([name, script]) => [`reassignments: ${name}`, script]))
