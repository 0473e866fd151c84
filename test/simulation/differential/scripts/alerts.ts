// Tests of the alert `ConsumerStalled` with handlers that throw: a short failure pages nobody, a lasting one pages
// without a break, and the reason says why.
import { rebalanceEvents } from '../../driver/events'
import type { RunOptions, Service, ServiceOptions } from '../../driver/service'
import { at, below, fail, forever, range, sleep, statusEachSecond, topic } from '../helpers'
import { type Scripts, withoutStock } from '../script'
import type { Setup, Testbed } from '../testbed'

/** The limit of `ConsumerStalled` in examples/monitoring/prometheus/alerts.yml. */
export const pageAtMs = 60_000
const watchS = 900

type Start = (sim: Testbed) => Promise<Service>

/** Starts a service, and returns its `stalledMs` at each second. Every stall must name its cause. */
async function watch(sim: Testbed, start: Start, cause: RegExp): Promise<number[]> {
  const statuses = await statusEachSecond(await start(sim), watchS)
  const unexplained = statuses.find(({ stalledMs, reason }) => stalledMs > 0 && !cause.test(reason))
  sim.check('unexplained', unexplained?.reason ?? 'none', 'none')
  return statuses.map(({ stalledMs }) => stalledMs)
}

const errorOrRestart = /ECONNREFUSED|it has not finished starting/
const refused = () => sleep(5).then(() => fail('ECONNREFUSED'))

const pagesNobody = (setup: Setup, start: Start) =>
  withoutStock(async testbed => {
    const sim = testbed(setup)
    const figures = await watch(sim, start, errorOrRestart)
    const errors = sim.services[0]!.lines.filter(({ message }) => message.startsWith('Error when calling'))
    sim.check('errors', errors.length, count => count >= 2)
    sim.check('longestStallMs', Math.max(...figures), below(pageAtMs))
    sim.check('lastStallMs', figures.at(-1)!, 0)
  })

const pages = (withinS: number, setup: Setup, start: Start, cause = errorOrRestart) =>
  withoutStock(async testbed => {
    const sim = testbed(setup)
    const figures = await watch(sim, start, cause)
    const pagedAt = figures.findIndex(ms => ms > pageAtMs)
    sim.check('pagedAfterS', pagedAt, s => s >= 0 && s < withinS)
    sim.check('drops', figures.filter((ms, i) => i > pagedAt && ms < figures[i - 1]!).length, 0)
  })

function inBacklog(sim: Testbed, run: RunOptions) {
  sim.fill(20, { batches: 10, size: 200 })
  return sim.service({ maxBytesPerPartition: 6000 }, rebalanceEvents).start(run)
}

function inTraffic(sim: Testbed, run: RunOptions, options?: ServiceOptions) {
  sim.stream(1000)
  return sim.service(options, rebalanceEvents).start(run)
}

/** Returns a query of a database that is down once, for 2 s from the first query after 20 s. */
function queryWithOutage(sim: Testbed) {
  let downUntil = 0
  return async () => {
    if (!downUntil && sim.now > 20_000) downUntil = sim.now + 2000
    if (sim.now < downUntil) await refused()
  }
}

const outageInBatchesOf = (batchMs: number) =>
  pagesNobody({ partitions: 12, brokers: 3 }, sim => {
    const query = queryWithOutage(sim)
    return inBacklog(sim, {
      async eachBatch({ batch, resolveOffset, heartbeat }) {
        for (const { offset } of batch.messages) {
          await query().then(() => sleep(batchMs / batch.messages.length))
          resolveOffset(offset)
          await heartbeat()
        }
      },
    })
  })

async function job(seconds: number, heartbeat: () => Promise<void>) {
  for (const _ of range(seconds / 2)) await sleep(2000).then(heartbeat)
}

const badRecord: RunOptions = {
  eachMessage: ({ partition, message }) => partition === 0 && message.offset === '3' && refused(),
}

/** Builds a test in which `remedy` must end the stall of a bad record. */
const endsWith = (remedy: (service: Service) => void) =>
  withoutStock(async testbed => {
    const sim = testbed({ records: 4 })
    const service = await sim.service({ retry: { retries: 100 } }).start(badRecord)
    await sleep(100_000)
    sim.check('before', service.status!.stalledMs, ms => ms > pageAtMs)
    remedy(service)
    await sleep(2000)
    sim.check('afterwards', service.status!.stalledMs, 0)
  })

/** A record crashes the consumer once. While the records before it are replayed, `trouble` must become the reason. */
const namesLaterTrouble = (trouble: (sim: Testbed) => unknown, cause: RegExp) =>
  withoutStock(async testbed => {
    const sim = testbed({ records: 100 })
    const service = await sim.start({
      autoCommit: false,
      eachMessage({ message: { offset } }) {
        if (sim.crashes === 0) return offset === '99' && refused()
        return offset === '5' ? trouble(sim) : sleep(1000)
      },
    })
    await sleep(75_000)
    const { reason } = service.status!
    sim.check('reason', cause.test(reason) || reason, true)
  })

const group = { partitions: 6, brokers: 3 }

export default {
  'alert: a database error of 2 s pages nobody in a backlog with batches of 10 s': outageInBatchesOf(10_000),
  'alert: a database error of 2 s pages nobody in a backlog with batches of 30 s': outageInBatchesOf(30_000),
  'alert: a database error of 2 s pages nobody among jobs of 90 s that call heartbeat()': pagesNobody(
    { partitions: 4, brokers: 3 },
    sim => {
      const query = queryWithOutage(sim)
      return inBacklog(sim, { eachMessage: ({ heartbeat }) => query().then(() => job(90, heartbeat)) })
    },
  ),
  'alert: an application that never commits pages nobody while it replays its records after one crash': pagesNobody(
    { records: 4000 },
    sim =>
      sim.service({}, rebalanceEvents).start({
        autoCommit: false,
        eachMessage: ({ message }) => (message.offset === '3900' && sim.crashes === 0 ? refused() : sleep(100)),
      }),
  ),
  'alert: short failures of two long jobs in a row page nobody': pagesNobody({ records: 2 }, sim => {
    let calls = 0
    return sim.start({
      async eachMessage({ heartbeat }) {
        // The first record fails twice at its start. The second fails at its end, and then at its start.
        const call = ++calls
        if ([3, 4, 6].includes(call)) await job(90, heartbeat)
        if (![3, 6].includes(call)) await refused()
      },
    })
  }),

  'alert: a bad record pages': pages(90, group, sim => inTraffic(sim, badRecord)),
  'alert: a bad record pages without a break if the back-offs are long': pages(100, group, sim =>
    inTraffic(sim, badRecord, { retry: { initialRetryTime: 10_000, retries: 3 } }),
  ),
  'alert: a database that stays down pages': pages(75, group, sim => inTraffic(sim, { eachMessage: refused })),
  'alert: a bad record pages in a backlog with batches of 10 s': pages(watchS / 2, { ...group, partitions: 12 }, sim =>
    inBacklog(sim, { eachBatch: ({ batch }) => (batch.partition === 0 ? refused() : sleep(9900)) }),
  ),
  'alert: a job that calls heartbeat() and always fails pages at its third error': pages(280, { records: 1 }, sim =>
    sim.start({ eachMessage: ({ heartbeat }) => job(90, heartbeat).then(refused) }),
  ),
  'alert: a retry that hangs pages, although other handlers work': pages(
    75,
    group,
    sim => {
      let calls = 0
      return inTraffic(sim, {
        partitionsConsumedConcurrently: 2,
        eachMessage: ({ partition }) => partition === 0 && (++calls <= 2 ? refused() : forever()),
      })
    },
    /ECONNREFUSED|no progress/,
  ),
  'alert: the reason has the message of the object that NestJS throws': pages(75, group, sim =>
    inTraffic(sim, { eachMessage: () => Promise.reject({ status: 'error', message: 'ECONNREFUSED' }) }),
  ),
  'alert: the reason has only the code of a thrown object without a message': pages(
    75,
    group,
    sim => inTraffic(sim, { eachMessage: () => Promise.reject({ code: 'ECONNREFUSED', password: 'secret' }) }),
    /^(?!.*(secret|\[object)).*(ECONNREFUSED|starting)/,
  ),
  'alert: the reason keeps the error while a crashing consumer releases its partitions': pages(
    90,
    group,
    sim => inTraffic(sim, badRecord, { assignor: { onPartitionsRevoked: () => sleep(5000) } }),
    /ECONNREFUSED|starting/,
  ),
  'alert: an old error does not hide a handler that hangs': namesLaterTrouble(
    forever,
    /its handler makes no progress$/,
  ),
  'alert: an old error does not hide an outage': namesLaterTrouble(
    sim => void sim.outage(100_000),
    /does not respond$/,
  ),

  'alert: a pause ends the stall of a bad record': endsWith(({ consumer }) => consumer.pause([{ topic }])),
  'alert: a seek past a bad record ends its stall': endsWith(({ consumer }) => consumer.seek(at(4))),
  'alert: the stall of a failing onPartitionsAssigned ends when it succeeds, although a backlog waits': withoutStock(
    async testbed => {
      const sim = testbed({ partitions: 4, records: 5 })
      const onPartitionsAssigned = async () => void (sim.now < 20_000 && (await refused()))
      const service = sim.service({ assignor: { onPartitionsAssigned } })
      void service.start({ eachMessage: ({ heartbeat }) => job(90, heartbeat) })
      await sleep(19_000)
      sim.check('names the callback', service.status!.reason.includes('its onPartitionsAssigned fails'), true)
      await sleep(30_000)
      sim.check('afterwards', service.status!.stalledMs, 0)
    },
  ),
} satisfies Scripts
