import { nameOf } from '../../cluster/by-topic'
import type { TxnOffsets } from '../../kafkajs/internals'
import { now } from '../../support/timing'
import { catchUpMs, lateMs } from '../group/membership'
import type { ConsumeLoop as Loop } from '../records/consume-loop'
import { HandlerTurn } from '../records/handling/handlers'

type Send = (request: TxnOffsets) => Promise<unknown>

/** Refuses the `sendOffsets()` of a pod that has dropped out of its group. docs/maintainers/offsets.md has the reasons. */
export class Fence {
  /** The live consumers of one `Kafka` instance, each with the transaction that it has last passed. */
  readonly loops = new Map<Loop, { id?: string; at?: number }>()
  /**
   * By group and partition, the last turn before a refusal. The partition's offsets are left out of transactions until
   * a later turn has reached them, because they may cover records that the service has dropped.
   */
  private readonly refused = new Map<string, number>()
  private readonly firstRefusals = new WeakMap<object, number>()

  /** Sends the offsets for the consumer whose records they probably are. Rejects if they are refused. */
  async send(request: TxnOffsets, send: Send): Promise<unknown> {
    const { groupId, topics, transactionalId } = request
    const offsets = new Map(topics.flatMap(t => t.partitions.map(p => [nameOf(t.topic, p.partition), p.offset])))
    const names = [...offsets.keys()]
    let loops = [...this.loops.keys()].filter(({ run: { membership, coordinator, service } }) => {
      const isRunning = membership.lastRound && membership.state !== 'stopped'
      return isRunning && coordinator.groupId === groupId && topics.every(t => service.topics.includes(t.topic))
    })
    const heldBy = ({ run }: Loop) => names.flatMap(name => run.partitions.get(name) ?? [])
    for (const { name, committed, cursor, lastTurn } of loops.flatMap(heldBy)) {
      const isReached = [committed.deliveredTo, cursor.position].some(end => Number(offsets.get(name)) <= (end ?? -1))
      const isAgain = committed.last && lastTurn > (this.refused.get(`${groupId} ${name}`) ?? 0)
      if (isReached && isAgain) this.refused.delete(`${groupId} ${name}`)
    }
    const isKept = (topic: string, id: number | string) => !this.refused.has(`${groupId} ${nameOf(topic, id)}`)
    const kept = topics.map(t => ({ ...t, partitions: t.partitions.filter(p => isKept(t.topic, p.partition)) }))
    const prefer = (test: (loop: Loop) => unknown) => (loops = loops.some(test) ? loops.filter(test) : loops)
    prefer(each => heldBy(each).length > 0 || lateCall(each, names) || each.run.membership.wasLost)
    for (const id of [transactionalId, undefined]) prefer(each => this.loops.get(each)!.id === id)
    const loop = loops.find(each => lateCall(each, names)) ?? loops.find(each => heldBy(each).length > 0) ?? loops[0]
    if (!loop) return send({ ...request, topics: kept })
    const mayRefuse = () => !loops.some(each => this.wouldLose(each, names))
    if ((await this.sendAsMember(loop, { ...request, topics: kept }, names, send, mayRefuse)) !== 'refused') {
      const { unrepeatable } = loop.run.habits
      for (const [name, { end }] of unrepeatable) if (Number(offsets.get(name)) >= end) unrepeatable.delete(name)
      return this.loops.has(loop) && this.loops.set(loop, { id: transactionalId, at: now() })
    }
    const message = 'sendOffsets() was refused, because this pod had dropped out of its group; the records come again'
    loop.run.reporter.warn('transaction-refused', { transactionalId }, message)
    for (const name of names) this.refused.set(`${groupId} ${name}`, loop.run.partitions.get(name)?.lastTurn ?? 0)
    loops.forEach(rewind)
    throw loop.run.service.rebalanceError()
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
