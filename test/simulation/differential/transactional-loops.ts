// Consume-transform-produce loops whose steps come in any order. A record counts once its transaction has committed.
import type { EachBatchPayload } from 'kafkajs'
import type { Service } from '../driver/service'
import { createRandom, mix, type Random } from '../runtime/random'
import { at, range, sleep, topic } from './helpers'
import type { Script } from './script'
import {
  type Database,
  judgedByDatabase,
  offsetsAfter,
  type Row,
  rowsOf,
  withDatabase,
  withoutListeners,
} from './stores'
import type { Testbed } from './testbed'

const steps = ['work', 'resolve', 'send', 'heartbeat', 'commit'] as const
type Step = (typeof steps)[number]

export interface Loop {
  /** The steps of one transaction. If a step fails, the handler aborts. */
  order: readonly Step[]
  work(payload: EachBatchPayload): Promise<unknown>
  /** What a transaction covers. The default is 'batch'. */
  per?: 'batch' | 'record'
  /** Sends `uncommittedOffsets()`, instead of the offset after the transaction's own records. */
  sendsUncommitted?: boolean
  /** At the end of a batch, sends `batch.lastOffset() + 1`, which also covers the markers after its last record. */
  sendsLastOffset?: boolean
  /** Records without output need no transaction. By default, all have output. */
  hasOutput?(row: Row): boolean
  /** The default is false. */
  autoCommit?: boolean
  concurrency?: number
  /** Is awaited after a failed step and the abort, before the handler throws. */
  onFailure?(): unknown
}

/** Starts `service` with one producer for each partition. `output` gets the records of each committed transaction. */
export async function startLoop(service: Service, output: Pick<Database, 'write'>, loop: Loop): Promise<Service> {
  const producers = await Promise.all(service.sim.cluster.partitions.map(({ id }) => service.producer(String(id))))
  const hasOutput = loop.hasOutput ?? (() => true)

  async function transact(payload: EachBatchPayload, rows: Row[]) {
    const transaction = await producers[payload.batch.partition]!.transaction()
    const { batch } = payload
    const endsBatch = loop.sendsLastOffset && String(rows.at(-1)!.offset) === batch.messages.at(-1)!.offset
    const partitions = endsBatch ? [at(Number(batch.lastOffset()) + 1, batch.partition)] : offsetsAfter(...rows)
    const offsets = () => (loop.sendsUncommitted ? payload.uncommittedOffsets() : { topics: [{ topic, partitions }] })
    const actions: Record<Step, () => unknown> = {
      work: () => loop.work(payload),
      resolve: () => payload.resolveOffset(String(rows.at(-1)!.offset)),
      send: () => transaction.sendOffsets({ consumerGroupId: 'group', ...offsets() }),
      heartbeat: payload.heartbeat,
      commit: () => transaction.commit().then(() => output.write(...rows.filter(hasOutput))),
    }
    try {
      for (const step of loop.order) await actions[step]()
    } catch (error) {
      if (transaction.isActive()) await transaction.abort()
      await loop.onFailure?.()
      throw error
    }
  }

  return service.start({
    autoCommit: loop.autoCommit ?? false,
    partitionsConsumedConcurrently: loop.concurrency ?? 1,
    async eachBatch(payload) {
      const rows = rowsOf(payload)
      for (const covered of loop.per === 'record' ? rows.map(row => [row]) : [rows])
        if (covered.some(hasOutput)) await transact(payload, covered)
    },
  })
}

type Drawn = Required<Omit<Loop, 'work' | 'onFailure' | 'hasOutput'>> & { skips: boolean }

const isInOrder = ({ order }: Drawn, ...some: Step[]) =>
  order.filter(step => some.includes(step)).join() === some.join()

/** Whether a loop commits only finished records, also with stock kafkajs. */
function isCorrect(loop: Drawn): boolean {
  if (isInOrder(loop, 'commit', 'work') || isInOrder(loop, 'commit', 'send')) return false
  if (loop.sendsUncommitted && isInOrder(loop, 'send', 'resolve')) return false
  // After a handler error, autoCommit commits every resolved offset that no transaction has sent.
  if (loop.autoCommit && isInOrder(loop, 'resolve', 'heartbeat', 'send')) return false
  // The handler of another partition would commit the resolved offset while this transaction is open.
  const commitsOthers = loop.concurrency > 1 && (loop.autoCommit || loop.sendsUncommitted)
  return !(commitsOthers && isInOrder(loop, 'resolve', 'commit'))
}

/**
 * Whether an interruption repeats one record, as in stock kafkajs and as docs/guarantees.md says: `autoCommit` writes
 * the last resolved offset over the offset of the transaction that has just committed.
 */
const overwritesItsCommit = (loop: Drawn) =>
  loop.autoCommit && loop.per === 'record' && isInOrder(loop, 'commit', 'heartbeat', 'resolve')

/**
 * Whether a record without output can let a late call through, as docs/guarantees.md says: `autoCommit` commits it outside
 * a transaction, or it looks like a buffered record of another worker.
 */
const mayBeUnfenced = (loop: Drawn) => loop.skips && (loop.autoCommit || loop.concurrency > 1)

function drawLoop(random: Random): Drawn {
  const left = [...steps]
  const loop = {
    order: steps.map(() => left.splice(random.int(0, left.length - 1), 1)[0]!),
    per: random.pick(['batch', 'batch', 'record'] as const),
    sendsUncommitted: random.chance(0.4),
    autoCommit: random.chance(0.5),
    concurrency: random.pick([1, 1, 4]),
    sendsLastOffset: random.chance(0.6),
    skips: random.chance(0.4),
  }
  // Between 'resolve' and 'commit', the position and the committed offset disagree. So a heartbeat is drawn
  // there more often.
  const isExposed = loop.order.filter(step => step !== 'work' && step !== 'send')[1] === 'heartbeat'
  return isCorrect(loop) && (isExposed || random.chance(0.3)) ? loop : drawLoop(random)
}

/** Sends three records to the next partition every `ms`, until `end()`. `rows` has those that a consumer gets. */
function feed(sim: Testbed, random: Random, ms: number, inTransactions: boolean) {
  const rows: Row[] = []
  function send(partition: number) {
    const { end } = sim.partition(partition)
    const marker = inTransactions && random.chance(0.2) ? 'abort' : 'commit'
    sim.send(partition, 3, inTransactions ? { producer: 7 } : {})
    if (inTransactions) sim.send(partition, 1, { producer: 7, marker })
    if (marker === 'commit') rows.push(...range(3).map(index => ({ partition, offset: end + index })))
  }
  const { length } = sim.cluster.partitions
  let turn = 0
  for (; turn <= 2 * length; turn++) send(turn % length)
  const timer = setInterval(() => send(turn++ % length), ms)
  return { rows, end: () => clearInterval(timer) }
}

const sessionTimeout = 30_000

/** Makes a pod drop out of its group. */
const faults = {
  removed: (sim: Testbed) => sim.members > 0 && sim.expelFirst(),
  frozen(_: Testbed, { process }: Service) {
    process.freeze(sessionTimeout + 5000)
    return sleep(sessionTimeout + 5000)
  },
}

/**
 * A random correct loop in steady traffic. Three times, a second member joins, and one of the two leaves. In between,
 * one of them may be removed from the group, or frozen beyond its session.
 */
export const randomLoop =
  (seed: number): Script =>
  async testbed => {
    const random = createRandom(mix(seed, 21))
    const loop = drawLoop(random)
    const spec = {
      assigner: random.pick(['cooperative', 'cooperative', 'cooperative', 'sticky'] as const),
      partitions: random.int(2, 4),
      // A call of more than 3 s is interrupted if rebalance events wait for it.
      workMs: random.pick(loop.per === 'batch' ? [200, 1000, 5000, 8000] : [200, 700, 1500]),
      inTransactions: random.chance(0.5),
      abortMs: random.pick([0, 0, 2000]),
      revokedMs: random.pick([0, 0, 200]),
      listener: random.chance(0.6) && random.pick(['REBALANCING', 'GROUP_JOIN'] as const),
      visits: range(3).map(() => ({
        joinMs: random.int(1000, 9000),
        leaveMs: random.logUniform(100, 10_000),
        leaver: random.int(0, 1),
        fault: random.pick([null, 'removed', 'frozen'] as const),
        faultMs: random.logUniform(100, 10_000),
        victim: random.int(0, 1),
      })),
    }
    const { assigner, partitions, workMs, revokedMs, listener } = spec
    const twoOwners = 'a call goes on with its batch after its pod has dropped out, and its transaction is refused'
    const breaks = { ...judgedByDatabase, ...(spec.visits.some(({ fault }) => fault) && { twoOwners }) }
    const { sim, database } = withDatabase(testbed, { assigner, partitions, breaks })
    sim.trace?.(JSON.stringify({ ...loop, ...spec }))
    const work = () => sleep(workMs * random.between(0.75, 1.25))
    const hasOutput = ({ offset }: Row) => !loop.skips || offset % 24 >= 12
    let [interruptions, unfenced] = [0, 0]
    const onFailure = () => sleep(spec.abortMs).then(() => interruptions++)
    const start = () => {
      const service = withoutListeners(sim, {
        sessionTimeout,
        assignor: revokedMs ? { onPartitionsRevoked: () => sleep(revokedMs) } : {},
      })
      const counted = new Set<unknown>()
      function write(...rows: Row[]) {
        const isOwn = (id: unknown) => String(id).endsWith(`-${rows[0]!.partition}`)
        const line = service.lines.findLast(
          each => each.event === 'transaction-unfenced' && isOwn(each.transactionalId),
        )
        // The late offset also replaces that of the partition's next owner, whose records can then come again too.
        const isLater = ({ partition, offset }: Row) => partition === rows[0]!.partition && offset > rows.at(-1)!.offset
        if (line && !counted.has(line)) unfenced += rows.length + database.rows.filter(isLater).length
        counted.add(line)
        database.write(...rows)
      }
      if (listener) service.on(listener, () => {})
      // A freeze stops only the timers that were set in the pod's process.
      return new Promise<Service>(resolve =>
        service.process.run(() => resolve(startLoop(service, { write }, { ...loop, work, onFailure, hasOutput }))),
      )
    }

    const { rows, end } = feed(sim, random, loop.per === 'batch' ? workMs / 2 : 3 * workMs, spec.inTransactions)
    const lost = () => rows.filter(hasOutput).length - (database.rows.length - database.repeated)
    const members = [await start()]
    for (const { joinMs, leaveMs, leaver, fault, faultMs, victim } of spec.visits) {
      members.push(await sleep(joinMs).then(start))
      if (fault) await sleep(faultMs).then(() => faults[fault](sim, members[victim]!))
      await sleep(leaveMs).then(() => members.splice(leaver, 1)[0]!.consumer.disconnect())
    }
    await sleep(3000).then(end)
    await sim.timeUntil(() => lost() === 0, 180_000)
    // Repeats can still be under way.
    await sleep(partitions * (1000 + workMs))
    // These are predicates, so that nothing is expected of stock kafkajs.
    sim.check('lost', lost(), lost => lost === 0)
    const admitted = (overwritesItsCommit(loop) ? interruptions : 0) + (mayBeUnfenced(loop) ? unfenced : 0)
    sim.check('repeated', database.repeated, repeated => repeated <= admitted)
  }
