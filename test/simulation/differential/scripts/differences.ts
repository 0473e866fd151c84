// Examples of how the package's loop differs from kafkajs'. Each is followed by a test of its remedy.
import type { EachBatch, Service, ServiceOptions } from '../../driver/service'
import { aboveStock, at, atLeast, atMost, type Expected, fail, range, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import { supervise } from '../supervise'
import type { Setup } from '../testbed'

const belowStock = (ours: number, stock: number) => ours < stock
const version = (name: string) => ({ assignor: { version: name } })

/** `eachBatch` returns at once, and its topic or partition stays paused during a second of background work. */
const worksInBackground =
  (pauses: 'topic' | 'partition', records: Expected, setup?: Setup): Script =>
  async testbed => {
    const sim = testbed({ partitions: 6, ...setup })
    sim.fill(10, { batches: 30 })
    let done = 0
    const pauseTopic = () => {
      consumer.pause([{ topic }])
      return () => consumer.resume([{ topic }])
    }
    const eachBatch: EachBatch = ({ batch, pause }) => {
      const resume = pauses === 'topic' ? pauseTopic() : pause()
      void sleep(1000).then(() => {
        done += batch.messages.length
        resume()
      })
    }
    const { consumer } = await sim.start({ eachBatch }, { maxBytesPerPartition: 200, maxWaitTimeInMs: 500 })
    await sleep(20_000)
    sim.check('records', done, records)
  }

/** A pod of a new version starts, and no old one stops before it is ready. */
const becomesReady =
  (isReady: (service: Service) => boolean, readyMs: Expected, setup?: Setup): Script =>
  async testbed => {
    const sim = testbed({ partitions: 6, ...setup })
    sim.stream(100)
    await sim.start({}, version('1'))
    const service = sim.service(version('2'))
    void service.start()
    sim.check('readyMs', await sim.until(() => isReady(service)), readyMs)
  }

/** A new pod seeks to the offsets at which the logs end, and the old pod stops 10 s later. */
const seeksToTheEnd =
  (from: 'run' | 'callback', repeats: Expected, setup?: Setup): Script =>
  async testbed => {
    const sim = testbed({ partitions: 6, ...setup })
    const end = sim.stream(50)
    const old = await sim.start({}, version('1'))
    const seek = (ids: number[] = []) => {
      for (const id of ids) service.consumer.seek(at(sim.partition(id).end, id))
    }
    const service: Service = sim.service({
      assignor: {
        version: '2',
        onPartitionsAssigned: from === 'callback' ? ({ partitions }) => seek(partitions[topic]) : undefined,
      },
    })
    await service.start()
    if (from === 'run') seek(range(6))
    await sleep(10_000)
    await old.assignor?.handOver()
    await old.consumer.disconnect()
    await sleep(15_000).then(end)
    sim.check('repeats', sim.duplicates, repeats)
  }

/** Three records always fail. Each is set aside in `restartOnFailure`, or by the handler at its third attempt. */
const setsAside =
  (where: 'restartOnFailure' | 'handler', expect: { attempts: Expected; ms: Expected }, setup?: Setup): Script =>
  async testbed => {
    const sim = testbed({ records: 10, ...setup })
    const attempts = new Map(['2', '5', '8'].map(offset => [offset, 0]))
    const aside = new Set<string>()
    let failed = ''
    const restartOnFailure = async () => Boolean(aside.add(failed))
    await sim.start(
      {
        async eachMessage({ message: { offset } }) {
          if (!attempts.has(offset) || aside.has(offset)) return
          attempts.set(offset, attempts.get(offset)! + 1)
          if (where === 'handler' && attempts.get(offset) === 3) return
          failed = offset
          await fail('bad record')
        },
      },
      { retry: { retries: 2, restartOnFailure } },
    )
    sim.check('ms', await sim.until(() => sim.unhandled === 0), expect.ms)
    sim.check('attempts', Math.max(...attempts.values()), expect.attempts)
  }

/** Three pods die at any record of partition 0. */
const killsEveryPod =
  (options: ServiceOptions, deaths: Expected, setup?: Setup): Script =>
  async testbed => {
    const sim = testbed({ partitions: 6, ...setup })
    let isDeadly = true
    for (const host of ['a', 'b', 'c'])
      void supervise(sim, host, options, ({ partition }) => isDeadly && partition === 0)
    await sleep(10_000)
    const end = sim.stream(100)
    await sleep(55_000).then(end)
    isDeadly = false
    sim.check('deaths', sim.services.filter(({ process }) => process.dead).length, deaths)
    await sim.until(() => sim.unhandled === 0)
  }

export default {
  'differences: eachBatch pauses its topic': worksInBackground('topic', belowStock, { difference: 'pause' }),
  'differences: eachBatch pauses only its partition': worksInBackground('partition', atLeast(1)),

  'differences: a pod is ready once it has a partition': becomesReady(pod => pod.assigned.length > 0, aboveStock, {
    difference: 'hand-over',
  }),
  'differences: a pod is ready by status()': becomesReady(
    pod => pod.status?.ready ?? pod.assigned.length > 0,
    atMost(1),
  ),

  'differences: a pod seeks to the end after run()': seeksToTheEnd('run', atMost(1.1)),
  'differences: a pod seeks to the end in onPartitionsAssigned': withoutStock(seeksToTheEnd('callback', 0)),

  'differences: restartOnFailure sets a record aside': setsAside(
    'restartOnFailure',
    { attempts: 5, ms: aboveStock },
    { difference: 'handler errors' },
  ),
  'differences: the handler sets a record aside': setsAside('handler', { attempts: 3, ms: atMost(1.5) }),

  'differences: a record kills every pod': killsEveryPod({}, aboveStock, { difference: 'restarts' }),
  'differences: a record kills every pod, without stateDirectory': killsEveryPod(
    { assignor: { stateDirectory: false } },
    atMost(1, 1),
  ),
} satisfies Scripts
