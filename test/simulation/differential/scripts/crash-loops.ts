// Tests of a process that dies again and again, and is restarted on the same host. The scenarios test single crashes.
import type { Service, ServiceOptions } from '../../driver/service'
import { below, forever, range, sleep } from '../helpers'
import { type Scripts, withoutStock } from '../script'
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
      while (isBroken) {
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
    sim.check('reason', service.status!.reason, 'out')
    sim.expect({ members: 1, crashes: 0 })
  })

export default {
  'a crash loop starves no partition': diesAtFirstRecord({}),
  'a crash loop does not starve the only partition': diesAtFirstRecord({ partitions: 1 }),
  'a crash loop starves no partition without DescribeGroups': diesAtFirstRecord({ describesGroups: false }),
  'a crash loop starves no partition if the coordinator issues no ids': diesAtFirstRecord({ issuesIds: false }),

  'a crash loop goes on after a wait of two minutes': staysOutAfter([...short(3), 130_000, 0], [3, 4], {
    options: { sessionTimeout: 120_000 },
  }),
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
