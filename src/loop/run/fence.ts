import { nameOf } from '../../cluster/by-topic'
import type { TxnOffsets } from '../../kafkajs/internals'
import { now } from '../../support/timing'
import { catchUpMs, lateMs } from '../group/membership'
import type { ConsumeLoop } from '../records/consume-loop'
import { HandlerTurn } from '../records/handling/handlers'

type Send = (request: TxnOffsets) => Promise<unknown>

/** Refuses the `sendOffsets()` of a pod that has dropped out of its group. docs/maintainers/offsets.md has the reasons. */
export class Fence {
  /** The transactional id whose offsets were last accepted for this consumer. */
  lastId: string | undefined
  /** The partitions of refused transactions. Their offsets are left out until their records come again. */
  private readonly refused = new Set<string>()
  private readonly firstRefusals = new WeakMap<object, number>()

  constructor(private readonly loop: ConsumeLoop) {}

  /** Sends the offsets for the consumer whose records they probably are. Rejects if they are refused. */
  static async send(all: Iterable<Fence>, request: TxnOffsets, send: Send): Promise<unknown> {
    const { groupId, topics, transactionalId } = request
    const names = topics.flatMap(({ topic, partitions }) => partitions.map(each => nameOf(topic, each.partition)))
    let fences = [...all].filter(({ loop: { run } }) => {
      const isRunning = run.membership.lastRound && run.membership.state !== 'stopped'
      return isRunning && run.coordinator.groupId === groupId && topics.every(t => run.service.topics.includes(t.topic))
    })
    const prefer = (test: (fence: Fence) => unknown) => (fences = fences.some(test) ? fences.filter(test) : fences)
    const holdsOne = ({ loop }: Fence) => names.some(name => loop.run.partitions.has(name))
    prefer(fence => holdsOne(fence) || fence.lateCall(names) || fence.loop.run.membership.wasLost)
    prefer(({ lastId }) => lastId === transactionalId)
    prefer(({ lastId }) => lastId === undefined)
    const fence = fences.find(each => each.lateCall(names)) ?? fences.find(holdsOne) ?? fences[0]
    if (!fence) return send(request)
    const wouldLose = () =>
      fences.some(({ loop }) => loop.run.habits.commitsAhead || names.some(n => loop.commits.withoutOffset.has(n)))
    if ((await fence.sendAsMember(fence.withoutRefused(request), names, send, wouldLose)) !== 'refused') {
      for (const name of names) fence.loop.commits.withoutOffset.delete(name)
      return (fence.lastId = transactionalId)
    }
    const message = 'sendOffsets() was refused, because this pod had dropped out of its group; the records come again'
    fence.loop.run.reporter.warn('transaction-refused', { transactionalId }, message)
    for (const name of names) fence.refused.add(name)
    for (const each of fences) each.rewind()
    throw fence.loop.run.service.rebalanceError()
  }

  private async sendAsMember(request: TxnOffsets, names: string[], send: Send, wouldLose: () => boolean) {
    const [{ coordinator: member, membership }, { memberId }] = [this.loop.run, this.loop.run.coordinator]
    for (let deadline = Number.POSITIVE_INFINITY; !wouldLose(); deadline = Math.min(deadline, now() + lateMs)) {
      const [{ generation }, late] = [member, this.lateCall(names)]
      if (late && !this.firstRefusals.has(late)) this.firstRefusals.set(late, now())
      // A call that retries until it succeeds would keep its worker for ever.
      if (late && now() - this.firstRefusals.get(late)! > membership.config.sessionTimeout) break
      if (late || generation < 0 || !memberId || member.memberId !== memberId || now() >= deadline) return 'refused'
      if ((await send({ ...request, member })) !== 'refused') return 'accepted'
      // The member has dropped out, or has kept its partitions in a round whose generation it has yet to hear of.
      membership.heartbeatDue.notify()
      await membership.changed.until(() => member.generation !== generation, now() + catchUpMs)
    }
    return send(request)
  }

  /** The handler call that began before the member dropped out, unless these partitions are only those of later calls. */
  private lateCall(names: string[]) {
    const { turns, partitions } = this.loop.run
    const late = [...turns.values()].filter(({ state }) => state.partition.phase === 'gone')
    return late.find(({ state }) => names.includes(state.name) || !names.some(n => partitions.get(n)?.committed.last))
  }

  private withoutRefused({ topics, ...request }: TxnOffsets): TxnOffsets {
    const { refused, loop } = this
    for (const name of refused) if (loop.run.partitions.get(name)?.committed.last === 'delivery') refused.delete(name)
    const kept = (t: (typeof topics)[0]) => t.partitions.filter(each => !refused.has(nameOf(t.topic, each.partition)))
    return { ...request, topics: topics.map(each => ({ ...each, partitions: kept(each) })) }
  }

  private rewind(): void {
    const { run, rewinds } = this.loop
    for (const state of run.partitions.values()) {
      const [{ position }, turn] = [state.cursor, run.turns.get(state.name)]
      if (position === null || !state.committed.last) continue
      if (turn instanceof HandlerTurn) turn.wasInterrupted = true
      state.committed.last = 'refusal'
      rewinds.interrupted(state, position, 'returned')
    }
    run.wake()
  }
}
