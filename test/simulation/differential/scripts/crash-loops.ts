// Tests of a process that dies again and again, and is restarted on the same host. The scenarios test single crashes.
import type { Service, ServiceOptions } from '../../driver/service'
import { atMost, below, forever, range, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

const sessionTimeout = 30_000
const staysOut = (service: Service) => /stays out/.test(service.status!.reason)
const warningsOf = ({ lines }: Service) => lines.filter(({ label }) => label === 'WARN').map(({ event }) => event)
const short = (lives: number) => range(lives).map(() => 3000)
const named = (clientId: string) => ({ client: { clientId } })

/** Starts and kills processes that share a host. Each has a client id of its own, unless the options name one. */
function supervisor(sim: Testbed, usual: ServiceOptions = {}) {
  const start = (options: ServiceOptions = {}, eachMessage = (): unknown => null) => {
    const service = sim.service({ sessionTimeout, ...usual, ...options })
    return Object.assign(service, { running: sim.spawn(service, { eachMessage }) })
  }
  /** Starts a process, and waits until it has joined or stays out. */
  const started = async (options?: ServiceOptions) => {
    const service = start(options)
    await sim.until(() => service.status!.ready || staysOut(service))
    return service
  }
  /** Lets one process after the other live for these ms. Returns for each whether it stayed out at first. */
  const lives = async (...spans: number[]) => {
    const stayedOut: boolean[] = []
    for (const ms of spans) {
      const service = await started()
      stayedOut.push(staysOut(service))
      await sleep(ms)
      sim.kill(service)
      await sleep(1000)
    }
    return stayedOut
  }
  return { start, started, lives }
}

/** Beside two healthy members, a process dies at its first record, and is restarted 2 s later. */
const diesAtFirstRecord = ({ partitions = 6, describesGroups = true, issuesIds = true }) =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions })
    sim.cluster.describesGroups = describesGroups
    sim.group.issuesIds = issuesIds
    const { start } = supervisor(sim)
    let isBroken = true
    const supervise = async () => {
      while (true) {
        const service: Service = start({}, async () => {
          if (!isBroken) return
          sim.kill(service)
          await forever()
        })
        await sim.until(() => service.process.dead, 10 * sessionTimeout)
        await sleep(2000)
      }
    }
    void supervise()
    await sleep(5000)
    for (const _ of range(2)) await sim.start()
    const end = sim.stream(500)
    await sleep(5 * sessionTimeout).then(end)
    isBroken = false
    await sleep(10_000)
    sim.expect({ unhandled: 0 })
    sim.check('longestWait', Math.round(sim.longestWait()), below(sessionTimeout / 2))
  })

const staysOutAfter = (spans: number[], expected: number[], { others = 1, options = {} } = {}) =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions: 4 })
    for (const _ of range(others)) await sim.start()
    const stayedOut = await supervisor(sim, options).lives(...spans)
    sim.check(
      'stayedOut',
      range(spans.length).filter(i => stayedOut[i]),
      expected,
    )
  })

/** Beside a healthy member, three processes have died, and `test` gets their supervisor. */
const afterThreeDeaths = (test: (sim: Testbed, host: ReturnType<typeof supervisor>) => Promise<void>) =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions: 4 })
    await sim.start({}, { assignor: { version: '1' } })
    const host = supervisor(sim, named('broken'))
    await host.lives(...short(3))
    await test(sim, host)
  })

const endsTheWait = (end: (service: Service) => Promise<unknown>) =>
  afterThreeDeaths(async (sim, { started }) => {
    const service = await started()
    sim.check('staysOut', staysOut(service), true)
    sim.check('endMs', await sim.time(Promise.all([end(service), service.running])), below(500))
    await sleep(2 * sessionTimeout)
    sim.check('reason', service.status!.reason, 'stopped')
    sim.expect({ members: 1, crashes: 0 })
  })

/** Resolves when `run()` has. It polls, or the script would go on in the service's process, and die with it. */
async function spawned(sim: Testbed, service: Service) {
  let isRunning = false
  void sim.spawn(service).then(() => (isRunning = true))
  await sim.until(() => isRunning, 600_000)
  return service
}

/** A process has one consumer for each topic, all in one group, and starts them in turn. It has died `deaths` times. */
const consumerPerTopic =
  (deaths: number): Script =>
  async testbed => {
    const sim = testbed()
    const topics = [topic, ...range(5).map(i => `topic-${i}`)]
    for (const name of topics.slice(1)) sim.createTopic(name, 1)
    const startProcess = async () => {
      const services: Service[] = []
      for (const name of topics) {
        const service = sim.service({ maxWaitTimeInMs: 500, heartbeatInterval: 1000, client: { clientId: 'api' } })
        service.subscribe = async () => {
          await service.consumer.connect()
          await service.consumer.subscribe({ topics: [name], fromBeginning: true })
        }
        services.push(await spawned(sim, service))
      }
      return services
    }
    for (const _ of range(deaths)) {
      const services = await startProcess()
      await sleep(3000)
      for (const service of services) sim.kill(service)
      await sleep(1000)
    }
    sim.check('startMs', await sim.time(startProcess(), 600_000), atMost(1, 5000))
  }

/** With a long session, a stock process waits for its dead predecessor only for `rebalanceTimeout`, 60 s by default. */
const longSession: Script = async testbed => {
  const sim = testbed({ partitions: 4 })
  const options = { sessionTimeout: 300_000, maxWaitTimeInMs: 1000 }
  await sim.start({}, options)
  const start = () => spawned(sim, sim.service({ ...options, client: { clientId: 'api' } }))
  for (const _ of range(3)) {
    const service = await start()
    await sleep(3000)
    sim.kill(service)
    await sleep(1000)
  }
  sim.check('startMs', await sim.time(start(), 600_000), atMost(1, 5000))
}

export default {
  'a crash loop starves no partition': diesAtFirstRecord({}),
  'a crash loop does not starve the only partition': diesAtFirstRecord({ partitions: 1 }),
  'a crash loop starves no partition without DescribeGroups': diesAtFirstRecord({ describesGroups: false }),
  'a crash loop starves no partition if the coordinator issues no ids': diesAtFirstRecord({ issuesIds: false }),

  'a crash loop goes on after a wait of two minutes': staysOutAfter([...short(3), 130_000, 0], [3, 4], {
    options: { sessionTimeout: 120_000, rebalanceTimeout: 120_000 },
  }),
  'a crash loop with a session of five minutes waits no longer than stock': longSession,
  'a process with one consumer for each topic starts as soon as stock, after two deaths': consumerPerTopic(2),
  'a process with one consumer for each topic starts as soon as stock, after three deaths': consumerPerTopic(3),
  'a crash loop ends with a process that lives for a minute': staysOutAfter(
    [...short(3), 100_000, ...short(4)],
    [3, 7],
  ),
  'a crash loop ends with a process that is killed while it stays out': staysOutAfter(short(6), [3]),
  'a crash loop does not delay the only member': staysOutAfter(short(6), [], { others: 0 }),
  'a crash loop does not delay a static member': staysOutAfter(short(6), [], {
    options: { assignor: { groupInstanceId: 'pod' } },
  }),

  'after a crash loop a process is healthy, warns once, and joins a session later': afterThreeDeaths(
    async (sim, { started }) => {
      const service = await started({ assignor: { version: '2' } })
      await sleep(sessionTimeout - 1000)
      const { healthy, ready } = service.status!
      sim.check('probes', [healthy, ready, staysOut(service)], [true, false, true])
      sim.check('readByTheOther', sim.services[0]!.status!.partitions, 4)
      await sleep(6000)
      sim.check('afterwards', [service.status!.reason, service.status!.partitions], ['consuming', 2])
      sim.check('runMs', await sim.time(service.running), 0)
      sim.check('warnings', warningsOf(service), ['crash-loop'])
    },
  ),
  'disconnect() ends the wait after a crash loop': endsTheWait(({ consumer }) => consumer.disconnect()),
  'handOver() ends the wait after a crash loop': endsTheWait(({ assignor }) => assignor!.handOver()),

  'a crash loop does not delay another client that starts on its host': afterThreeDeaths(async (sim, { started }) => {
    const stayedOut = [staysOut(await started(named('healthy'))), staysOut(await started())]
    sim.check('stayedOut', stayedOut, [false, true])
  }),
  'a crash loop delays only one of two equal processes on its host': afterThreeDeaths(async (sim, { started }) => {
    sim.check('stayOut', (await Promise.all([started(), started()])).filter(staysOut).length, 1)
  }),
} satisfies Scripts
