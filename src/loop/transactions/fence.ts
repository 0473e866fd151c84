import { nameOf } from '../../cluster/by-topic'
import type { TxnEnd, TxnOffsets } from '../../kafkajs/internals'
import { now } from '../../support/timing'
import { catchUpMs } from '../group/membership'
import type { RunState, Turn } from '../records/state'
import { type Consumer, isCoveredAlready, mayHaveOwnedRecords, type Sender, senderOf } from './senders'
import type { SentOffsets, Unrepeatable } from './unrepeatable'

/** Sends a TxnOffsetCommit. If that names a member, the result is 'refused' if Kafka does not accept the member now. */
type Send = (request: TxnOffsets) => Promise<unknown>

/** What a transaction has sent so far, which may have taken several calls of `sendOffsets()`. */
interface Transaction {
  readonly producer: string
  readonly offsets: Map<string, bigint>
  /** What its commit makes repeatable again. It is not the consumer, which a forgotten transaction must not keep alive. */
  unrepeatable?: Unrepeatable
}

const reasons = {
  'no-commit': 'one of its partitions has no commit, so the next owner would start at the end. Set fromBeginning: true',
  committed:
    'another commit may cover its records already. Set autoCommit: false, and let each transaction commit only its own records',
  replay: "it replays records from before the group's offset, which the next owner would not get",
  'still-owned': 'it may have records of a partition that this process still owns, which would not come again',
  retried: 'its handler has retried it for a whole sessionTimeout. Let the handler throw after a refusal',
}

/**
 * Fences the transactions of one `Kafka` instance (KIP-447). `sendOffsets()` goes out with all its offsets, or is refused.
 * It is refused only if the pod has dropped out of its group, and the transaction's records are sure to come again.
 */
export class Fence {
  private readonly consumers = new Set<Consumer>()
  /** The open transactions that have sent offsets, by their `transactionalId`. */
  private readonly open = new Map<string, Transaction>()
  /** For each late call, the offset that was last refused, and since when. 'over' once the call has been let through. */
  private readonly retries = new WeakMap<Turn, Readonly<{ offset: bigint | undefined; since: number }> | 'over'>()

  /** Fences the consumer's transactions until the returned function is called. */
  add(consumer: Consumer): () => void {
    this.consumers.add(consumer)
    return () => void this.consumers.delete(consumer)
  }

  async send(request: TxnOffsets, send: Send): Promise<void> {
    const { groupId, topics } = request
    const offsets: SentOffsets = new Map(
      topics.flatMap(t => t.partitions.map(p => [nameOf(t.topic, p.partition), BigInt(String(p.offset))])),
    )
    const transaction = this.transactionOf(request)
    const names = topics.map(({ topic }) => topic)
    const sender = senderOf(this.consumersOf(groupId), offsets, names)
    const outcome = sender ? await sendAsMember(sender, request, send) : 'no member'
    if (outcome === 'dropped out') this.refuseIfSafe(sender!, request, offsets, transaction.offsets)
    if (outcome !== 'accepted') await send(request)
    for (const [name, offset] of offsets) transaction.offsets.set(name, offset)
    if (sender) transaction.unrepeatable = sender.consumer.run.unrepeatable
  }

  /** Called when a producer sends an EndTxn, which `response` answers. */
  ending({ transactionalId, transactionResult: isCommit }: TxnEnd, response: Promise<unknown>): void {
    const transaction = this.open.get(transactionalId)
    this.open.delete(transactionalId)
    if (!isCommit || !transaction) return
    // The producer reports an error.
    response.then(() => transaction.unrepeatable?.transactionCommitted(transaction.offsets)).catch(() => {})
  }

  /** A new producer with the same `transactionalId` has a new epoch, and Kafka has ended the old one's transaction. */
  private transactionOf({ transactionalId, producerId, producerEpoch }: TxnOffsets): Transaction {
    const producer = `${producerId} ${producerEpoch}`
    if (this.open.get(transactionalId)?.producer !== producer)
      this.open.set(transactionalId, { producer, offsets: new Map() })
    return this.open.get(transactionalId)!
  }

  private consumersOf(groupId: string): Consumer[] {
    return [...this.consumers].filter(({ run }) => run.coordinator.groupId === groupId)
  }

  /** Throws the refusal for a sender that has dropped out, or else logs why its transaction goes out unfenced. */
  private refuseIfSafe(sender: Sender, request: TxnOffsets, offsets: SentOffsets, earlier: SentOffsets) {
    const { consumer } = sender
    const { run } = consumer
    const { transactionalId } = request
    const reason = this.reasonToPass(sender, offsets, earlier)
    if (reason) {
      const message = `This pod has dropped out of its group, but its transaction goes through and may double output, because ${reasons[reason]}`
      return run.reporter.warn('transaction-unfenced', { transactionalId, reason }, message)
    }
    if (run.membership.wasLost) consumer.refusedAfter = run.membership.lastRound
    const message = 'sendOffsets() was refused, because this pod had dropped out of its group; the records come again'
    run.reporter.warn('transaction-refused', { transactionalId }, message)
    throw run.service.rebalanceError()
  }

  private reasonToPass(sender: Sender, offsets: SentOffsets, earlier: SentOffsets): keyof typeof reasons | undefined {
    const { consumer, call } = sender
    const { unrepeatable, coordinator } = consumer.run
    const cause = unrepeatable.causeIn(new Map([...earlier, ...offsets]))
    if (cause) return cause
    if (isCoveredAlready(sender, offsets)) return 'committed'
    if (this.consumersOf(coordinator.groupId).some(each => mayHaveOwnedRecords(each, offsets, earlier, call)))
      return 'still-owned'
    return call && this.hasRetriedForASession(call, offsets, consumer.run) ? 'retried' : undefined
  }

  /**
   * A call that retries a transaction until it succeeds would keep its worker for ever. So after a session with the same
   * offset it gets through, and so do its later transactions, each of which would otherwise take another session.
   */
  private hasRetriedForASession(call: Turn, offsets: SentOffsets, { membership }: RunState): boolean {
    const [last, offset] = [this.retries.get(call), offsets.get(call.state.name)]
    if (last === 'over') return true
    if (!last || last.offset !== offset) this.retries.set(call, { offset, since: now() })
    else if (now() - last.since > membership.config.sessionTimeout) this.retries.set(call, 'over')
    return this.retries.get(call) === 'over'
  }
}

/**
 * Sends the offsets in the member's name, until Kafka accepts them or the member has dropped out or ended. Kafka's refusal
 * alone decides nothing: a cooperative member keeps its partitions through a round, and learns the new generation a
 * moment late. A late call sends no request, because Kafka would accept a member that has joined again.
 */
async function sendAsMember({ consumer, call }: Sender, request: TxnOffsets, send: Send) {
  const { coordinator: member, membership } = consumer.run
  const { losses } = membership
  const wasOut = call?.isLate || membership.wasLost
  const isOut = () => wasOut || membership.losses !== losses
  while (!isOut() && membership.state !== 'stopped') {
    const { lastRound } = membership
    if ((await send({ ...request, member })) !== 'refused') return 'accepted'
    // A member that has failed hears of no further generation, and gives up all its partitions.
    if (membership.failure) return 'dropped out'
    membership.heartbeatDue.notify()
    await membership.changed.until(() => membership.lastRound !== lastRound || isOut(), now() + catchUpMs)
  }
  return isOut() ? 'dropped out' : 'no member'
}
