// The parts of a transactional service with one producer for each pod, and the faults that remove it from its group.
import type { Offsets, Producer } from 'kafkajs'
import type { RunOptions, Service, ServiceOptions } from '../driver/service'
import { errors } from '../kafka/protocol'
import { none, quick, sleep, topic } from './helpers'
import type { Script } from './script'
import { offsetsAfter, type Row, withDatabase, withoutListeners } from './stores'
import type { Setup } from './testbed'

export type Write = (rows: Row[], beforeOffsets?: () => unknown) => Promise<void>
export type Count = (count: number) => boolean
export const log = () => {}

/** With this callback, transactions outside a handler call are fenced too. */
export const hasCallback = { assignor: { onPartitionsLost: log } }

export function world(testbed: Parameters<Script>[0], setup: Setup = {}) {
  const { sim, database } = withDatabase(testbed, setup)
  const failures: string[] = []

  /** Writes rows in transactions of `producer`, which are aborted if `sendOffsets()` fails. */
  const writer =
    (producer: Producer, consumerGroupId = 'group'): Write =>
    async (rows, beforeOffsets) => {
      const transaction = await producer.transaction()
      await beforeOffsets?.()
      const topics = [{ topic, partitions: offsetsAfter(...rows) }]
      await transaction.sendOffsets({ consumerGroupId, topics }).catch(async error => {
        failures.push(error.type)
        await transaction.abort()
        throw error
      })
      await transaction.commit()
      database.write(...rows)
    }

  async function start(run: (write: Write, pod: Service) => RunOptions, options?: ServiceOptions) {
    const pod = withoutListeners(sim, { ...quick, retry: { retries: 0 }, ...options })
    pod.on('CRASH', event => pod.record('CRASH', event))
    const write = writer(await pod.producer())
    await pod.start({ autoCommit: false, ...run(write, pod) })
    return { pod, write }
  }

  /** Removes the first member, and keeps it from joining for `ms`. */
  async function dropOut(ms: number) {
    sim.expelFirst()
    sim.cluster.refusals.join = errors.coordinatorNotAvailable
    await sleep(ms)
    sim.cluster.refusals.join = 0
  }

  function expelAndWait(ms: number) {
    sim.expelFirst()
    return sleep(ms)
  }

  function expect(repeated: Count | undefined, refusals: Count) {
    sim.check('lost', database.lost, none)
    if (repeated) sim.check('repeated', database.repeated, repeated)
    sim.check('refusals', failures.length, refusals)
    const lines = sim.services.flatMap(pod => pod.lines).filter(({ event }) => event === 'transaction-refused')
    sim.check('refusalsWithoutOneLine', Math.abs(failures.length - lines.length), none)
    sim.check('crashes', sim.crashes, none)
  }
  return { sim, database, failures, writer, start, dropOut, expelAndWait, expect }
}

/** One transaction, with one `sendOffsets()` for each of `offsets`. */
export async function transact(pod: Service, id: string, offsets: () => Offsets[], before: () => unknown = log) {
  const transaction = await (await pod.producer(id)).transaction()
  try {
    await before()
    for (const each of offsets()) await transaction.sendOffsets({ consumerGroupId: 'group', ...each })
  } catch (error) {
    await transaction.abort()
    throw error
  }
  await transaction.commit()
}

/** Returns a function that calls `action` only the first time. */
export function once(action: () => unknown) {
  const left = [action]
  return () => left.pop()?.()
}
