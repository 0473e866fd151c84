import { nameOf } from '../../cluster/by-topic'
import type { TxnOffsets } from '../../kafkajs/internals'
import { now } from '../../support/timing'
import { catchUpMs, lateMs } from '../group/membership'
import type { ConsumeLoop as Loop } from '../records/consume-loop'
import { HandlerTurn } from '../records/handling/handlers'
import { RefusedOffsets } from './refused-offsets'

type Send = (request: TxnOffsets) => Promise<unknown>
/** A request's offsets, by the partition's name. */
type Offsets = ReadonlyMap<string, number>

/** Refuses the `sendOffsets()` of a pod that has dropped out of its group. docs/maintainers/offsets.md has the reasons. */
export class Fence {
  /** The live consumers of one `Kafka` instance, each with the transaction that it has last passed. */
  readonly loops = new Map<Loop, { id?: string; at?: number }>()
  private readonly refusedOffsets = new RefusedOffsets()
  private readonly firstRefusals = new WeakMap<object, number>()

  /** Sends the offsets for the consumer whose records they probably are. Rejects if they are refused. */
  async send(request: TxnOffsets, send: Send): Promise<unknown> {
    const { transactionalId, topics } = request
    const offsets: Offsets = new Map(
      topics.flatMap(t => t.partitions.map(p => [nameOf(t.topic, p.partition), Number(p.offset)])),
    )
    const names = [...offsets.keys()]
    const readers = [...this.loops.keys()].filter(loop => reads(loop, request))
    const safe = this.withoutDoubtful(request, readers)
    const owners = this.likelyOwners(readers, names, transactionalId)
    const loop = owners.find(each => lateCall(each, names)) ?? owners.find(each => holds(each, names)) ?? owners[0]
    if (!loop) return send(safe)
    const mayRefuse = () => !owners.some(each => this.wouldLose(each, names))
    const outcome = await this.sendAsMember(loop, safe, names, send, mayRefuse)
    if (outcome !== 'refused') return this.passed(loop, transactionalId, offsets)
    this.refused(loop, request, offsets)
    owners.forEach(rewind)
    throw loop.run.service.rebalanceError()
  }

  /** To refuse such an offset instead would stall a service that retries its buffer. */
  private withoutDoubtful(request: TxnOffsets, loops: Loop[]): TxnOffsets {
    const runs = loops.map(({ run }) => run)
    const topics = request.topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.filter(({ partition, offset }) =>
        this.refusedOffsets.admit(request.groupId, nameOf(topic, partition), Number(offset), runs),
      ),
    }))
    return { ...request, topics }
  }

  /** The consumers that hold a partition or have dropped out. Of those, the one that this producer has last served. */
  private likelyOwners(loops: Loop[], names: string[], id: string): Loop[] {
    const prefer = (some: Loop[], test: (loop: Loop) => unknown) => (some.some(test) ? some.filter(test) : some)
    const involved = prefer(loops, loop => holds(loop, names) || lateCall(loop, names) || loop.run.membership.wasLost)
    const served = prefer(involved, loop => this.loops.get(loop)!.id === id)
    return prefer(served, loop => this.loops.get(loop)!.id === undefined)
  }

  private passed(loop: Loop, id: string, offsets: Offsets): void {
    const { unrepeatable, buffered } = loop.run.habits
    for (const [name, offset] of offsets) {
      if (offset >= (unrepeatable.get(name)?.end ?? 0)) unrepeatable.delete(name)
      if (offset >= (buffered.get(name)?.end ?? 0)) buffered.delete(name)
    }
    if (this.loops.has(loop)) this.loops.set(loop, { id, at: now() })
  }

  private refused({ run }: Loop, { groupId, transactionalId }: TxnOffsets, offsets: Offsets): void {
    const message = 'sendOffsets() was refused, because this pod had dropped out of its group; the records come again'
    run.reporter.warn('transaction-refused', { transactionalId }, message)
    for (const [name, offset] of offsets) this.refusedOffsets.add(groupId, name, offset, run)
  }

  private async sendAsMember(loop: Loop, request: TxnOffsets, names: string[], send: Send, mayRefuse: () => boolean) {
    const { coordinator: member, membership } = loop.run
    const { memberId } = member
    for (let deadline = Number.POSITIVE_INFINITY; mayRefuse(); deadline = Math.min(deadline, now() + lateMs)) {
      const { generation } = member
      const late = lateCall(loop, names)
      if (late && !this.firstRefusals.has(late)) this.firstRefusals.set(late, now())
      // The refusals end after a session timeout, or a call that retries until it succeeds would keep its worker for ever.
      if (late && now() - this.firstRefusals.get(late)! > membership.config.sessionTimeout) break
      if (late || generation < 0 || !memberId || member.memberId !== memberId || now() >= deadline) return 'refused'
      if ((await send({ ...request, member })) !== 'refused') return 'accepted'
      // The member has dropped out, or has kept its partitions in a round whose generation it has yet to hear of.
      membership.heartbeatDue.notify()
      await membership.changed.until(() => member.generation !== generation, now() + catchUpMs)
    }
    return send(request)
  }

  /** Whether the transaction may have a record that would not come again. It need not name that record's partition. */
  private wouldLose(loop: Loop, names: string[]): boolean {
    const since = (this.loops.get(loop)?.at ?? 0) - loop.run.membership.config.rebalanceTimeout
    const found = [...loop.run.habits.unrepeatable].filter(([name, { at }]) => names.includes(name) || at > since)
    const message = 'A transaction is not fenced, because the consumer has committed records outside a transaction'
    if (found.some(([, { end }]) => end > 0n)) loop.run.reporter.warnOnce('transaction-unfenced', {}, message)
    return found.length > 0
  }
}

function reads({ run: { membership, coordinator, service } }: Loop, { groupId, topics }: TxnOffsets): boolean {
  const isRunning = membership.lastRound && membership.state !== 'stopped'
  return Boolean(isRunning) && coordinator.groupId === groupId && topics.every(t => service.topics.includes(t.topic))
}

const holds = ({ run }: Loop, names: string[]) => names.some(name => run.partitions.has(name))

/**
 * Finds a handler call that began before the member dropped out, and may be the sender of these offsets. It is not the
 * sender if its own partition is missing from `names`, and a later call has had records of one of them.
 */
function lateCall({ run: { turns, partitions } }: Loop, names: string[]) {
  const late = [...turns.values()].filter(({ state }) => state.partition.phase === 'gone')
  return late.find(({ state }) => names.includes(state.name) || !names.some(n => partitions.get(n)?.committed.last))
}

function rewind({ run, rewinds }: Loop): void {
  for (const turn of run.turns.values()) if (turn instanceof HandlerTurn) turn.wasInterrupted = true
  for (const state of run.partitions.values()) {
    if (state.cursor.position === null || !state.committed.last) continue
    state.committed.last = 'refusal'
    rewinds.interrupted(state, state.cursor.position, 'returned')
  }
  run.wake()
}
