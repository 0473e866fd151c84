// No exception of the package, or of the service's logger, ends the process. An unhandled one fails any script.
import type { KafkaConfig } from 'kafkajs'
import type { ServiceOptions } from '../../driver/service'
import { below, fail, quick, sasl, sleep } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

/** The options of `new Kafka()` for a logger that throws at the lines that `fails` selects. */
const faultyLogger = (fails: (message: string) => boolean): NonNullable<ServiceOptions['client']> => ({
  logCreator: () => entry => {
    if (fails(entry.log.message)) throw new Error('EAGAIN: resource temporarily unavailable, write')
  },
})

const loggerThrowsInRebalance: Script = async testbed => {
  const sim = testbed({ partitions: 4 })
  let joinsLogged = 0
  const client = faultyLogger(message => message.includes('has joined the group') && ++joinsLogged === 2)
  await sim.start({}, { ...quick, client })
  await sleep(3000)
  await sim.start({}, quick)
  await sleep(20_000)
  sim.fill(10)
  await sleep(20_000)
  sim.check('hasThrown', joinsLogged >= 2, true)
  sim.expect({ unhandled: 0, crashes: below(1), members: 2 })
}

/** kafkajs' default logger calls JSON.stringify, which throws for a circular error, such as one of an HTTP client. */
const handlerThrowsCircularError: Script = async testbed => {
  const sim = testbed({ records: 5 })
  const lines: string[] = []
  const logCreator: KafkaConfig['logCreator'] = () => entry => void lines.push(JSON.stringify(entry.log))
  let failures = 0
  await sim.service({ client: { logCreator } }).start({
    eachMessage() {
      const error = new Error('the database is down')
      if (failures++ < 3) throw Object.assign(error, { request: { error } })
    },
  })
  await sleep(30_000)
  sim.check('linesWithItsMessage', lines.filter(line => line.includes('the database is down')).length, ours => ours > 0)
  sim.check('unhandled', sim.unhandled, ours => ours === 0)
}

/** From the start on, the logger throws at every line: in a rebalance, an outage, a crash, its restart and the stop. */
const loggerKeepsThrowing: Script = async testbed => {
  const sim = testbed({ partitions: 4 })
  const { logLevel } = sim.modules.kafkajs
  let isBroken = false
  let failures = 0
  const client = { ...faultyLogger(() => isBroken), logLevel: logLevel.DEBUG, sasl }
  const eachMessage = () => failures++ === 0 && fail('the store is away')
  const service = await sim.start({ eachMessage }, { ...quick, client, retry: { retries: 0 } })
  isBroken = true
  await sim.start({}, quick)
  await sim.outage(2000)
  await sleep(10_000)
  // The debug lines of kafkajs' fetch manager at a start cannot be guarded (src/kafkajs/loggers.ts).
  service.kafka.logger().setLogLevel(logLevel.INFO)
  sim.fill(10)
  await sleep(20_000)
  sim.expect({ unhandled: 0, crashes: 1, members: 2 })
  await service.consumer.disconnect()
}

/** kafkajs' `isPaused()` throws for a topic that is named like a property of every object. */
const topicNamedConstructor: Script = async testbed => {
  const sim = testbed()
  sim.createTopic('constructor', 1)
  await sim.start({}, quick)
  await sleep(20_000)
  sim.expect({ crashes: 1, members: 0 })
}

/** Makes the next `calls` of a method of the build throw, such as `Commits.autoCommit`. Returns whether all have. */
function plantException({ modules }: Testbed, method: string, calls = 1): () => boolean {
  const [className, name] = method.split('.') as [string, string]
  const loaded = Object.values(require.cache).flatMap(each => each ?? [])
  const { path: dist } = loaded.find(({ exports }) => exports === modules.plugin)!
  const file = loaded.find(({ path, exports }) => path.startsWith(dist) && exports[className])!
  const { prototype } = file.exports[className]
  const original = prototype[name]
  const bug = () => {
    if (--calls === 0) prototype[name] = original
    throw new TypeError(`a bug in ${method}`)
  }
  prototype[name] = original.constructor.name === 'AsyncFunction' ? async () => bug() : bug
  return () => prototype[name] === original
}

/**
 * A method of the package throws once, while a stock member joins and so takes the group through a rebalance. The member
 * has to crash with that error, and leave all records to the other one. It must work again after a new `run()`.
 */
const bugIn = (method: string) =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions: 4 })
    const assignor = { onPartitionsAssigned() {}, onPartitionsRevoked() {}, onPartitionsLost() {} }
    const service = await sim.start({}, { ...quick, assignor })
    const end = sim.stream(200)
    await sleep(1000)
    const hasThrown = plantException(sim, method)
    await sleep(2000)
    sim.assigner = 'stock'
    const other = await sim.start({}, quick)
    await sleep(20_000).then(end)
    await sleep(1000)
    sim.check('hasThrown', hasThrown(), true)
    sim.check(
      'crashedWith',
      service.emitted('CRASH').map(({ error }) => error.message),
      [`a bug in ${method}`],
    )
    sim.check('isHealthy', service.status!.healthy, false)
    sim.expect({ unhandled: 0, members: 1 })
    await other.consumer.disconnect()
    sim.check('socketsLeft', sim.openSockets, 0)
    await service.start()
    sim.fill(1)
    await sleep(3000)
    sim.check('unhandledInNextRun', sim.unhandled, 0)
  })

const bugInStop: Script = async testbed => {
  const sim = testbed({ records: 5 })
  const service = await sim.start({}, quick)
  await sleep(1000)
  plantException(sim, 'Partitions.revokeAll')
  await service.consumer.disconnect()
  sim.check('isLogged', service.hasLogged(/internal-error.*a bug in/), true)
  sim.expect({ members: 0, openSockets: 0, committed: [5] })
}

/** If the exception began another stop, a lasting one would overflow the stack. Here it lasts for two calls. */
const bugInEachStop: Script = async testbed => {
  const sim = testbed()
  const service = sim.service(quick)
  plantException(sim, 'Fetcher.stop', 2)
  for (const stops of [1, 2]) {
    await service.start()
    await service.consumer.disconnect()
    sim.check(`loggedAfterStop${stops}`, service.lines.filter(({ event }) => event === 'internal-error').length, stops)
  }
  sim.expect({ members: 0, crashes: 0 })
}

/** kafkajs awaits nothing of what it does after a crash: it disconnects, emits CRASH, and schedules the restart. */
const bugInCrashOfKafkaJS = (method: string) =>
  withoutStock(async testbed => {
    const sim = testbed()
    const service = await sim.start({}, { ...quick, keepKafkaJSLoop: true, retry: { retries: 0 } })
    const hasThrown = plantException(sim, method)
    // After UNKNOWN_MEMBER_ID and a failed JoinGroup, kafkajs crashes without a LeaveGroup.
    Object.assign(sim.cluster.refusals, { heartbeat: 25, join: 14 })
    await sim.until(hasThrown)
    Object.assign(sim.cluster.refusals, { heartbeat: 0, join: 0 })
    sim.fill(5)
    await sleep(20_000)
    sim.check('isLogged', service.hasLogged(/internal-error.*a bug in/), true)
    sim.expect({ unhandled: 0, crashes: 1 })
  })

export default {
  'exception: a logger that throws once in a rebalance does no harm': loggerThrowsInRebalance,
  "exception: a handler's circular error is logged": handlerThrowsCircularError,
  'exception: a logger that keeps throwing does no harm': withoutStock(loggerKeepsThrowing),
  'exception: a topic named constructor causes a CRASH, not the end of the process': topicNamedConstructor,
  'exception: a bug in an offset lookup is a CRASH': bugIn('Cluster.leaderOf'),
  'exception: a bug after a Fetch is a CRASH': bugIn('Events.fetchEnded'),
  'exception: a bug after a handler is a CRASH': bugIn('Commits.autoCommit'),
  'exception: a bug after a commit is a CRASH': bugIn('Events.committed'),
  'exception: a bug in the heartbeats is a CRASH': bugIn('ConsumeLoop.isStuck'),
  'exception: a bug in a release is a CRASH': bugIn('ConsumeLoop.flush'),
  'exception: a bug in an assignment is a CRASH': bugIn('Ownership.accept'),
  'exception: a bug in the rebalance events is a CRASH': bugIn('Events.groupJoin'),
  'exception: a bug in the watch of topics is a CRASH': bugIn('TopicWatch.watch'),
  'exception: a bug in the health check is a CRASH': bugIn('Obstacles.obstacleOf'),
  'exception: a bug in a stop is logged, and the member leaves': withoutStock(bugInStop),
  'exception: a lasting bug in a stop is logged once for each stop': withoutStock(bugInEachStop),
  "exception: on kafkajs' loop, a bug in the disconnect of a crash is logged": bugInCrashOfKafkaJS('Reporter.ended'),
  "exception: on kafkajs' loop, a bug at the CRASH event is logged": bugInCrashOfKafkaJS('PlainMember.crashed'),
} satisfies Scripts
