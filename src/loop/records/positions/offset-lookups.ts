import { byName, byTopic } from '../../../cluster/by-topic'
import { earliest, isolationLevels, latest } from '../../../cluster/codes'
import { isUnstable } from '../../../cluster/failures'
import type { Address } from '../../../cluster/requests'
import { whileOverdue } from '../../../support/alarm'
import { groupBy } from '../../../support/lists'
import { now } from '../../../support/timing'
import type { OwnTransactions } from '../../transactions/own-transactions'
import { offsetOrNull } from '../commits/committed-offset'
import type { PartitionState } from '../partition-state'
import type { Retries } from '../retries'
import type { RunState } from '../state'
import type { Lookup, LookupTarget } from './cursor'
import { GroupCommits } from './group-commits'
import { known } from './known-log'
import { lookupOverdueMs, offsetOf } from './offset-responses'
import type { PositionValidation } from './position-validation'
import type { Rewinds } from './rewinds'
import type { Starts } from './starts'

/**
 * Why the committed offset is read. Only a `start` waits for pending transactions.
 * - `early`: the start is delayed, by `onPartitionsAssigned` or a transaction, and may need the log's present end.
 * - `own-start`, `rewind`: the service's own transaction may be open (see `OwnTransactions`).
 */
type Purpose = 'start' | 'early' | 'own-start' | 'rewind'

/**
 * Sends the offset lookups that partitions wait for (see `Cursor`): OffsetFetch to the coordinator, and ListOffsets to
 * the partitions' leaders. Each result goes to the class that needs it: `Starts`, `Rewinds` or `PositionValidation`.
 */
export class OffsetLookups {
  readonly groupCommits: GroupCommits

  constructor(
    private readonly run: RunState,
    private readonly retries: Retries,
    private readonly starts: Starts,
    private readonly rewinds: Rewinds,
    private readonly validation: PositionValidation,
    readonly ownTransactions: OwnTransactions,
  ) {
    this.groupCommits = new GroupCommits(run)
  }

  /**
   * Sends the offset lookups that are due, grouped by broker. Resolves when all have been answered or have failed.
   * Returns undefined if none is due.
   */
  update(changed: readonly PartitionState[]): Promise<void> | undefined {
    const { cluster } = this.run
    for (const state of changed) {
      const leader = cluster.leaderOf(state.topic, state.partition.id)?.nodeId
      // The back-off was caused by the former leader's errors, so a request to the new leader need not wait for it.
      if (state.log.isNewLeader(leader)) state.backoff.retryAt = 0
      state.log.noteLeader(leader, cluster.partitions(state.topic)[state.partition.id]?.leaderEpoch)
      if (state.log.needsCheck) state.cursor.logMayHaveChanged()
    }
    const due = changed.filter(state => state.cursor.lookup && this.mayLookUpOrWake(state))
    return due.length > 0 ? this.lookUpAll(due) : undefined
  }

  private async lookUpAll(due: readonly PartitionState[]): Promise<void> {
    const { cluster } = this.run
    const targetOf = ({ cursor: { lookup }, topic, partition }: PartitionState) =>
      lookup === 'committed' || lookup === 'rewind' ? 'coordinator' : cluster.leaderOf(topic, partition.id)?.nodeId
    const lookups: Promise<void>[] = []
    for (const [target, all] of groupBy(due, targetOf)) {
      if (target === undefined) {
        void cluster.refresh(all)
        continue
      }
      const states = all.filter(({ cursor }) => !cursor.isAsking(target))
      if (states.length > 0) lookups.push(this.lookUp(target, states))
    }
    await Promise.all(lookups)
  }

  /**
   * Whether the partition's lookup may be sent now:
   * - Never for a partition with `isHeldBack`. Without a position, nothing can be committed for that partition.
   * - During `onPartitionsAssigned`, only if `Starts` needs the end of the log.
   * - Not while the partition's handler runs, because the handler is still moving the position.
   * - Not during a back-off, or while a rewind waits for a seek or for a transaction's markers.
   */
  private mayLookUpOrWake(state: PartitionState): boolean {
    const { run } = this
    if (state.isHeldBack) return false
    if (state.partition.phase === 'waiting') return this.starts.needsLogEnd(state) && run.isDueOrWake(state.lookupDueAt)
    if (state.partition.phase !== 'active' || run.turns.get(state.name)?.state === state) return false
    return run.isDueOrWake(state.lookupDueAt) && this.retries.mayAttemptOrWake(state)
  }

  private async lookUp(target: LookupTarget, states: readonly PartitionState[]): Promise<void> {
    const { cluster } = this.run
    const sent = new Map(states.map(state => [state, state.cursor.lookupSent(target)]))
    const request =
      target === 'coordinator' ? this.fetchCommitted(states) : this.listOffsets(cluster.brokers.get(target)!, states)
    const apply = await request.catch(error => () => {
      throw error
    })
    for (const [state, lookup] of sent) {
      if (state.cursor.lookupEnded(lookup) === 'superseded') continue
      try {
        apply(state)
      } catch (error) {
        this.retries.requestFailed(state, error)
      }
    }
    this.run.wake()
  }

  private purposeOf(state: PartitionState): Purpose {
    if (state.cursor.lookup === 'rewind') return 'rewind'
    if (state.partition.phase === 'waiting') return 'early'
    if (isUnstable(state.backoff.error) && this.starts.needsLogEnd(state)) return 'early'
    return this.ownTransactions.mayBeOpen(state, this.run.turns.has(state.name)) ? 'own-start' : 'start'
  }

  private async fetchCommitted(states: readonly PartitionState[]) {
    const { coordinator } = this.run
    const purposes = new Map(states.map(state => [state, this.purposeOf(state)]))
    const requests = [...groupBy(states, state => purposes.get(state) === 'start')].map(([requireStable, some]) => {
      const topics = byTopic(some, ({ partition }) => ({ partition: partition.id }))
      return coordinator.send(broker => broker.offsetFetch({ groupId: coordinator.groupId, topics, requireStable }))
    })
    const results = byName({ responses: (await Promise.all(requests)).flatMap(({ responses }) => responses) })
    const mayBeAdded = states.filter(state => state.cursor.isInitializing && this.starts.needsLogEnd(state))
    const isNew = await this.groupCommits.lookUpNew(mayBeAdded, results)
    return (state: PartitionState) => {
      const committed = offsetOrNull(offsetOf(results, state))
      const purpose = purposes.get(state)
      this.run.commitMetadata.read(state.topic, state.partition.id, results.get(state.name)!)
      if (isNew(state)) this.starts.foundNew(state)
      state.backoff.succeeded()
      if (purpose === 'rewind') this.rewinds.committedFound(state, committed)
      else if (purpose === 'early') this.starts.committedFoundEarly(state, committed)
      else if (purpose === 'start' || this.ownTransactions.isConfirmedBy(state, committed))
        this.starts.committedFound(state, committed)
    }
  }

  private async listOffsets(leader: Address, states: readonly PartitionState[]) {
    const { validation } = this
    const { cluster, service } = this.run
    const list = async (lookups: Lookup[], timestamp: number, isolationLevel: number) => {
      const needing = states.filter(({ cursor: { lookup } }) => lookup && lookups.includes(lookup))
      if (needing.length === 0) return new Map<string, never>()
      const topics = byTopic(needing, ({ partition }) => ({ partition: partition.id, timestamp }))
      const response = cluster.send(leader, broker => broker.listOffsets({ isolationLevel, topics }))
      return byName(await whileOverdue(response, lookupOverdueMs, () => cluster.refresh(needing)))
    }
    const startedAt = now()
    const [logStarts, logEnds, highWatermarks] = await Promise.all([
      list(['earliest', 'zero', 'bounds', 'range'], earliest, service.fetch.isolationLevel),
      list(['end', 'latest', 'zero', 'bounds', 'range'], latest, service.fetch.isolationLevel),
      list(['bounds', 'range'], latest, isolationLevels.readUncommitted),
    ])
    const listed = { logStarts, logEnds, highWatermarks, tookMs: now() - startedAt }
    const epochEnds = await validation.fetchEpochEnds(leader, states, listed)
    const nextEpochEnds = await validation.fetchNextEpochEnds(leader, states, listed, epochEnds)
    const recreated = await validation.findRecreated(leader, states, listed)
    const replaced = await validation.findReplaced(leader, states, listed)
    return (state: PartitionState) => {
      if (state.cursor.lookup === 'end') this.starts.logEndFound(state, known(offsetOf(logEnds, state)))
      else if (state.cursor.awaitsValidation)
        validation.validate(state, { ...listed, epochEnds, nextEpochEnds, recreated, replaced })
      else this.starts.resetAnswered(state, end => offsetOf(end === 'earliest' ? logStarts : logEnds, state))
    }
  }
}
