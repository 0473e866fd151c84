// Runs examples with partition callbacks under the emergency switch. kafkajs then joins while its handlers run, so they
// get records after a revocation, and before onPartitionsAssigned has ended. `--runs` varies the timing of the faults.
import type { Partition } from '../../kafka/cluster'
import { launch, read, storedLines, type World } from '../example-process'
import { below, range, sleep } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Setup, Testbed } from '../testbed'

const oldAssignment = 'kafkajs can go on with an assignment that has ended'
const cluster: Setup = { brokers: 3, breaks: { twoOwners: oldAssignment, seekIgnored: oldAssignment } }

/** How many ms the calls of an example's database take. */
const durations: Record<string, number> = { readFile: 500, loadOffsets: 500, appendFile: 30, saveOnce: 30 }

function podsOf(sim: Testbed, file: string, keepKafkaJSLoop = true) {
  const calls: string[] = []
  function before(_process: string, call: string) {
    calls.push(call)
    return call in durations && sleep(durations[call]!)
  }
  const world: World = { sim, files: new Map(), output: new Set(), keepKafkaJSLoop, before }
  return {
    calls,
    // After awaiting a start, a script would run in that pod's process, and freeze with it.
    start: () => void launch(world, 'pod', read(`examples/${file}`)),
    /** The different lines that the pods have printed or stored. */
    lines: () => [...new Set([...world.output, ...storedLines(world)])],
  }
}

/** The errors of the crashes after which an example exits. */
const exitsOf = (sim: Testbed) => sim.emitted('CRASH').flatMap(({ restart, error }) => (restart ? [] : error.message))

type Trouble = (sim: Testbed) => Promise<unknown>

const growth: Trouble = async sim => {
  const { random, partitions } = sim.cluster
  for (const _ of range(12)) {
    await sleep(random.between(1000, 15_000))
    sim.growTopics(random.pick(partitions))
  }
}

/** Freezes one pod after the other, in a batch and beyond its session. */
const freezes: Trouble = async sim => {
  for (const { consumer, process } of sim.services) {
    const stopListening = consumer.on(consumer.events.START_BATCH_PROCESS, () => {
      stopListening()
      process.freeze(45_000)
    })
    await sleep(70_000)
  }
}

const troubles: Record<string, Trouble> = {
  'the topic grows': growth,
  'the topic grows and pods freeze': sim => Promise.all([growth(sim), freezes(sim)]),
}

/** `stored` matches one line for each order. `counted` has the `count` of a partition's orders up to an `offset`. */
const examples = [
  { file: 'cache.js', stored: /^{"offset"/, counted: /of the (?<count>\d+) orders up to offset (?<offset>\d+)/ },
  { file: 'postgres/own-offsets.js', stored: / is order /, counted: /@(?<offset>\d+) is order (?<count>\d+)$/ },
]

const staysRight =
  ({ file, stored, counted }: (typeof examples)[number], trouble: Trouble): Script =>
  async testbed => {
    const sim = testbed({ ...cluster, partitions: 6 })
    const pods = podsOf(sim, file)
    const traffic = setInterval(() => sim.fill(3), 1000)
    pods.start()
    pods.start()
    await sleep(10_000)
    await trouble(sim)
    await sleep(20_000)
    clearInterval(traffic)
    await sleep(90_000)
    const lines = pods.lines()
    const counts = lines.flatMap<Record<string, string>>(line => counted.exec(line)?.groups ?? [])
    sim.expect({ joinsInFetches: joins => joins > 0 })
    sim.check('exits', exitsOf(sim), [])
    sim.check('lost', sim.sent - lines.filter(line => stored.test(line)).length, 0)
    sim.check(
      'errors of the counts',
      [...new Set(counts.map(({ count, offset }) => Number(count) - Number(offset) - 1))],
      [0],
    )
  }

/** Gives two partitions different brokers, and so different fetches, even after the first has been reassigned. */
function separate(sim: Testbed, first: Partition, second: Partition): void {
  sim.cluster.moveLeader(first, 1)
  sim.cluster.moveLeader(second, 3)
  sim.cluster.publish(0)
}

/** A partition moves away while a long batch of it is being handled, and the handler gets the rest of that batch. */
const loadsOnceAfterRevocation: Script = async testbed => {
  const sim = testbed({ ...cluster, partitions: 2 })
  separate(sim, sim.partition(0), sim.partition(1))
  const pods = podsOf(sim, 'cache.js')
  pods.start()
  await sleep(20_000)
  // This record starts a new fetch of partition 0, from within which kafkajs will join.
  sim.send(0)
  await sleep(100)
  sim.send(1, 500)
  pods.start()
  pods.start()
  await sleep(100)
  sim.growTopics(sim.partition(0))
  await sleep(300_000)
  sim.check('loads', pods.calls.filter(call => call === 'readFile').length, below(20))
  // The duplicates show that two pods have got the batch.
  sim.expect({ crashes: 0, duplicates: 500, unhandled: 0, joinsInFetches: joins => joins > 0 })
}

/**
 * Order 0 waits for its payment when kafkajs joins again, so join.js forgets it. A fetch from before the join then
 * delivers order 1, and kafkajs goes on from there. docs/recipes.md admits that limit.
 */
const joins =
  (keepKafkaJSLoop: boolean, paid: string[]): Script =>
  async testbed => {
    const sim = testbed({ brokers: 3 })
    sim.createTopic('payments', 1)
    const payments = sim.cluster.partition('payments', 0)!
    separate(sim, payments, sim.partition())
    const pods = podsOf(sim, 'join.js', keepKafkaJSLoop)
    pods.start()
    await sleep(20_000)
    sim.send()
    await sleep(100)
    sim.growTopics(payments)
    await sleep(2000)
    sim.send()
    await sleep(20_000)
    sim.cluster.produce('payments', 0, 2)
    await sleep(20_000)
    sim.check(
      'paid',
      pods.lines(),
      paid.map(order => `order ${order} is paid`),
    )
    sim.expect({ committed: [2, -1, 2, -1], joinsInFetches: keepKafkaJSLoop ? 1 : 0 })
  }

const joinExitsAfterRemoval: Script = async testbed => {
  const sim = testbed()
  sim.createTopic('payments', 1)
  sim.send()
  podsOf(sim, 'join.js').start()
  await sleep(20_000)
  // Just after a heartbeat, the commit is the first request to be refused.
  await new Promise(resolve => sim.services[0]!.on('HEARTBEAT', resolve))
  sim.expelFirst()
  sim.cluster.produce('payments', 0, 1)
  await sleep(70_000)
  sim.check('exits', exitsOf(sim), ['The coordinator is not aware of this member'])
}

const scripts: Scripts = {
  'cache.js does not load a revoked partition anew for each record': loadsOnceAfterRevocation,
  'join.js misses a pair when its topics grow': joins(true, ['0-1']),
  'join.js exits when its commit is refused after a lost session': joinExitsAfterRemoval,
  'join.js misses no pair when its topics grow while the switch is off': joins(false, ['0-0', '0-1']),
}
for (const example of examples)
  for (const [name, trouble] of Object.entries(troubles))
    scripts[`${example.file} stays up and counts each order once while ${name}`] = staysRight(example, trouble)

export default Object.fromEntries(
  Object.entries(scripts).map(([name, script]) => [`emergency switch: ${name}`, withoutStock(script)]),
) satisfies Scripts
