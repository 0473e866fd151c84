import { errorCodes } from '../../cluster/codes'
import { Coordinator } from '../../loop/group/coordinator'
import { counted } from '../../report/wording'
import { unguarded } from '../../support/background'
import { now, within } from '../../support/timing'
import { GroupConnection } from '../cluster/connection'
import { clusterError, rootCause } from '../cluster/failure'
import { CommandError, UsageError } from '../command'
import type { ConnectionSettings } from '../connection-flags'
import { type FeatureCheck, findFencing, handOver, removeCrashed, restartStatic } from './feature-checks'
import { type Feature, type Finding, fails, failsWith, lineOf, tooFewPartitions, twoOwners, untested } from './findings'
import { CheckGroup } from './group'
import { Latency, moveCloser } from './latency'
import { deleteGroup, hasOffsets, useOf } from './own-group'
import { mayRead } from './read-permission'
import { scaleOutAndIn } from './scaling'
import { Aborted, TimedOut, TimeLimit } from './time-limit'
import { findEpochEnd } from './truncation'

/**
 * The time limit for one feature check, or for one step of `scaleOutAndIn`. It is shorter than the members' session
 * timeout of 30 s, so that a check cannot succeed merely because a session has expired. A slow link adds the same
 * allowance to both.
 */
const featureCheckMs = 20_000
/**
 * The time limit for the clean-up. Of that time, up to `leaveMs` is spent waiting for the members to leave the group.
 */
const cleanUpMs = 10_000
const leaveMs = 4000

const noAnswer = 'the broker has not answered'
const noGroup = fails('it needs a working group')

export interface CheckRequest {
  readonly settings: ConnectionSettings
  readonly topic: string
  /** False if the group's name is random, so that nobody else can be using it. */
  readonly isGroupNamed: boolean
  /** Aborts the feature checks. The signal's reason is printed for each check that is left. The clean-up still runs. */
  readonly signal: AbortSignal
  print(line: string): void
  /** Names the step that is running, until the next step or line. */
  showProgress(step: string): void
}

/** One run of the command `check`. */
export class Check {
  private readonly connection: GroupConnection
  private readonly latency: Latency

  constructor(private readonly request: CheckRequest) {
    this.connection = new GroupConnection(request.settings)
    this.latency = new Latency(new Coordinator(this.connection.cluster, request.settings.groupId, unguarded))
  }

  /**
   * Prints the findings. Returns true if sticky assignment and cooperative rebalancing work, and no partition ever had
   * two owners.
   *
   * @throws UsageError if the topic is missing or the group is in use.
   * @throws CommandError if the cluster does not answer these questions, or the user may not read the topic.
   */
  async run(): Promise<boolean> {
    const { settings, topic, print } = this.request
    try {
      const partitionCount = await this.countPartitions()
      if (!(await this.ask(() => mayRead(this.connection, topic), `cannot read topic "${topic}"`)))
        throw new CommandError('STICKY_ERR_NO_PERMISSION', `no permission to READ topic "${topic}"`)
      const mayDelete = await this.claimGroup()
      await this.ask(() => this.latency.start())
      const { allowanceMs, notice } = this.latency
      const brokers = counted(this.connection.cluster.brokers.size, 'broker')
      print(`${brokers}, topic ${topic} with ${counted(partitionCount, 'partition')}, group ${settings.groupId}`)
      if (notice) print(notice)
      print('')
      const group = new CheckGroup(settings, topic, partitionCount, allowanceMs)
      try {
        return await this.tryFeatures(group)
      } finally {
        const end = now() + cleanUpMs + allowanceMs
        await within(group.stop(), leaveMs + allowanceMs / 2)
        print('')
        print(mayDelete ? await this.cleanUp(end) : 'The group was not deleted, because it existed before.')
      }
    } finally {
      this.latency.stop()
      this.connection.close()
    }
  }

  private async countPartitions(): Promise<number> {
    const { topic } = this.request
    const { cluster } = this.connection
    const metadata = await this.ask(() => cluster.sendToAny(broker => broker.metadata([topic])))
    const { topicErrorCode, partitionMetadata = [] } = metadata.topicMetadata[0] ?? {}
    if (topicErrorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED)
      throw new CommandError('STICKY_ERR_NO_PERMISSION', `no permission to DESCRIBE topic "${topic}"`)
    if (partitionMetadata.length === 0) throw new UsageError(`--topic: the cluster has no topic "${topic}"`)
    cluster.update(metadata)
    return partitionMetadata.length
  }

  /**
   * Throws if the group may be in use. Returns true if the group does not exist yet, so that the check may delete it.
   */
  private async claimGroup(): Promise<boolean> {
    const { connection } = this
    const { settings, isGroupNamed } = this.request
    const group = `group ${JSON.stringify(settings.groupId)}`
    if (!isGroupNamed) {
      // FindCoordinator reveals a missing permission for the group at once. A consumer would retry for 10 s first.
      await this.ask(
        () => connection.coordinator.sendWithRetries(broker => broker.findGroupCoordinator(settings.groupId)),
        `cannot use the ${group} (if ACLs limit the names of groups, give one with --group)`,
      )
      return true
    }
    const use = await this.ask(
      () => useOf(connection),
      `cannot tell whether the ${group} is in use, so it is left alone`,
    )
    if (use === 'none' || use === 'empty') return use === 'none'
    throw new UsageError(`--group: the ${group} has ${use}; check needs a group that nothing else uses`)
  }

  /** Runs a request that prepares the feature checks, within `--timeout`. Any failure ends the command. */
  private async ask<Result>(work: () => Promise<Result>, consequence?: string): Promise<Result> {
    try {
      return await new TimeLimit(Number.POSITIVE_INFINITY, this.request.signal).wait(this.connection.run(work), '')
    } catch (error) {
      const problem = this.explain(error)
      throw new CommandError('STICKY_ERR_CLUSTER', consequence ? `${consequence}: ${problem}` : problem)
    }
  }

  private readonly newLimit = () => new TimeLimit(featureCheckMs + this.latency.allowanceMs, this.request.signal)

  private async tryFeatures(group: CheckGroup): Promise<boolean> {
    const { connection, newLimit, findingOf, latency } = this
    const { topic, print, showProgress } = this.request
    const report = (feature: Feature, finding: Finding) => print(lineOf(feature, finding))
    // The truncation check needs no group, so it runs in parallel with the other checks, however long those take.
    const epochEnd = findEpochEnd(connection, topic, error => this.explain(error))
    const truncation = this.judge(limit => limit.wait(epochEnd, noAnswer))

    const { sticky, cooperative } = await scaleOutAndIn(group, { newLimit, findingOf, latency, showProgress })
    if ([sticky, cooperative].some(each => each.verdict !== 'works' && each !== tooFewPartitions)) void group.stop()
    const warnings = group.takeWarnings()
    report('sticky assignment', { ...sticky, warnings })
    report('cooperative rebalance', { ...cooperative, warnings })
    report('fencing of transactions', await this.attempt(group, (_, limit) => findFencing(connection, limit, warnings)))
    showProgress('the hand-over')
    report('hand-over', await this.attempt(group, handOver))
    showProgress('the removal of a crashed member')
    const removal = await this.attempt(group, (_, limit) => removeCrashed(group, limit, connection))
    // Static membership is checked last, because a broker that mishandles instance ids can block the group for a whole
    // session timeout.
    showProgress('static membership')
    report('static membership', await this.attempt(group, restartStatic))
    report('removal of a crashed member', removal)
    report('detection of truncated logs', await truncation)
    return sticky.verdict === 'works' && cooperative.verdict === 'works' && group.owners.overlaps === 0
  }

  /**
   * Runs a feature check. Waits for the group to settle first, so that the check does not fail because of a rebalance
   * that an earlier check has caused.
   */
  private async attempt(group: CheckGroup, check: FeatureCheck): Promise<Finding> {
    const { signal } = this.request
    const notReady = () => untested(signal.aborted ? String(signal.reason) : noGroup.seen)
    if (group.running.length === 0) return notReady()
    const { overlaps } = group.owners
    const settling = this.newLimit()
    const finding = await group.settled(settling).then(
      () => this.judge(limit => check(group, limit)),
      async () => (signal.aborted ? notReady() : untested((await this.latency.excuse(noGroup, settling)).seen)),
    )
    return { ...(group.owners.overlaps > overlaps ? twoOwners : finding), warnings: group.takeWarnings() }
  }

  private async judge(check: (limit: TimeLimit) => Promise<Finding>): Promise<Finding> {
    const limit = this.newLimit()
    return this.latency.excuse(await check(limit).catch(this.findingOf), limit)
  }

  private readonly findingOf = (error: unknown): Finding => {
    if (this.latency.allowanceMs > 0 && rootCause(error).type === 'INVALID_SESSION_TIMEOUT')
      return untested(`the broker refuses the session timeout that this slow link needs: ${moveCloser}`)
    return error instanceof Aborted ? untested(error.message) : failsWith(error, this.explain(error))
  }

  /** Tries to delete the group before the time `end`. Returns a sentence that tells the user the result. */
  private async cleanUp(end: number): Promise<string> {
    const { connection } = this
    const deleting = async () => {
      // The members of `check` commit nothing, so any committed offset comes from another consumer.
      if (this.request.isGroupNamed && (await hasOffsets(connection)))
        return 'The group was not deleted, because another consumer has committed offsets to it.'
      await deleteGroup(connection, end)
      return 'The group was deleted.'
    }
    return new TimeLimit(end - now())
      .wait(deleting(), noAnswer)
      .catch(error => `The group was not deleted: ${this.explain(error)}. Kafka drops it by itself once it is empty.`)
  }

  private explain(error: unknown): string {
    return (error instanceof Aborted || error instanceof TimedOut ? error : clusterError(error, this.request.settings))
      .message
  }
}
