// Tests of a plain shutdown, with no flags and no exit, during a plain start.
import type { Service } from '../../driver/service'
import { range, sleep } from '../helpers'
import { type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

const shutDown = async ({ assignor, consumer }: Service) => {
  await assignor!.handOver({ timeoutMs: 500 })
  await consumer.disconnect()
}

/** Stops one process after another, each a little later in its start. None may stay in the group or keep a socket. */
const atEveryMoment = (options: { stepMs: number; slowBrokersMs?: number; outageMs?: number; version?: string }) =>
  withoutStock(async testbed => {
    const { stepMs, slowBrokersMs, outageMs, version } = options
    const sim = testbed({ partitions: 4, latency: 10 })
    const addresses = sim.cluster.brokers.map(({ host, port }) => `${host}:${port}`)
    const client = slowBrokersMs ? { brokers: () => sleep(slowBrokersMs).then(() => addresses) } : {}
    const [members, sockets, hanging]: number[][] = [[], [], []]
    for (const step of range(40)) {
      const outage = outageMs && sim.outage(outageMs)
      const service = sim.service({ client, assignor: { version } })
      let ended = 0
      // The start may reject, as it can in stock kafkajs.
      void service
        .start()
        .catch(() => {})
        .then(() => ended++)
      await sleep(stepMs * step)
      void shutDown(service).then(() => ended++)
      await Promise.all([outage, sleep(8000)])
      if (sim.members > 0) members!.push(step)
      if (sim.openSockets > 0) sockets!.push(step)
      if (ended < 2) hanging!.push(step)
      await service.consumer.disconnect()
    }
    sim.check('stepsThatLeaveAMember', members, [])
    sim.check('stepsThatLeaveASocket', sockets, [])
    sim.check('stepsThatHang', hanging, [])
  })

/** After `before`, the same consumer is started from `connect()` on, and must consume. */
const consumesAgain = (before: (service: Service, sim: Testbed) => Promise<unknown>) =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions: 2, latency: 10 })
    const service = sim.service({ assignor: { version: '1' } })
    await before(service, sim)
    await service.start()
    sim.fill(3)
    await sleep(10_000)
    sim.expect({ unhandled: 0, members: 1 })
  })

/** The shutdown comes during `connect()`, and the start then goes on to its `run()`. */
async function cancelStart(service: Service) {
  await Promise.all([service.start(), shutDown(service)])
}

export default {
  'early stop: no member or socket is left, at any moment of a start': atEveryMoment({ stepMs: 10 }),
  'early stop: no member or socket is left with a version': atEveryMoment({ stepMs: 10, version: '1' }),
  'early stop: no member or socket is left with a slow brokers function': atEveryMoment({
    stepMs: 50,
    slowBrokersMs: 1000,
  }),
  'early stop: no member or socket is left while Kafka is down for 2 s': atEveryMoment({ stepMs: 100, outageMs: 2000 }),

  'early stop: a start consumes after a shutdown that came before any start': consumesAgain(shutDown),
  'early stop: a start consumes after a run and two shutdowns': consumesAgain(async service => {
    await service.start()
    await shutDown(service)
    await shutDown(service)
  }),
  'early stop: a start consumes in a retry loop that shuts down after a failed connect()': consumesAgain(
    async (service, sim) => {
      const outage = sim.outage(60_000)
      await service.start().catch(() => shutDown(service))
      await outage
    },
  ),
  'early stop: a start consumes after a cancelled start': consumesAgain(cancelStart),
  'early stop: a start consumes after a cancelled start and a second shutdown': consumesAgain(async service => {
    await cancelStart(service)
    await shutDown(service)
  }),

  'early stop: a cancelled start logs one warning, and is no crash': withoutStock(async testbed => {
    const sim = testbed({ latency: 10 })
    const service = sim.service()
    await cancelStart(service)
    const problems = service.lines.filter(({ label }) => label !== 'INFO')
    sim.check(
      'lines',
      problems.map(({ label, event }) => `${label} ${event}`),
      ['WARN start-cancelled'],
    )
    sim.check('joinRequests', service.sent('JoinGroup').length, 0)
    sim.check('status', [service.status!.ready, service.status!.healthy], [false, true])
    sim.expect({ crashes: 0, openSockets: 0 })
  }),
  'early stop: only the first run() is cancelled, so a DISCONNECT listener that calls run() does not spin':
    withoutStock(async testbed => {
      const sim = testbed({ records: 1 })
      const service = sim.service()
      await service.subscribe()
      service.on('DISCONNECT', () => service.run())
      await service.assignor!.handOver()
      await service.run().then(() => sleep(10_000))
      sim.expect({ unhandled: 0, members: 1 })
    }),
  'early stop: a consumer that has run before consumes after handOver(), stop() and run()': withoutStock(
    async testbed => {
      const sim = testbed()
      const service = await sim.start()
      await service.assignor!.handOver()
      await service.consumer.stop()
      await service.run()
      sim.send()
      await sleep(10_000)
      sim.expect({ unhandled: 0, members: 1 })
    },
  ),
} satisfies Scripts
