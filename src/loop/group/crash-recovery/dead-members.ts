import { neverOwned } from '../../../assignment/moves/who-counts'
import type { LastAssignment } from '../../../assignment/subscription'
import { isUnknownMember } from '../../../cluster/failures'
import { crashLoopLine, memberDiedLine } from '../../../report/log-lines'
import { describeError } from '../../../support/errors'
import { within } from '../../../support/timing'
import type { Group } from '../group'
import { type CrashRecord, EarlyCrashes, loopCrashes } from './early-crashes'
import { type DeadStateFile, StateDirectory } from './state-directory'
import { remedyFor } from './state-folder'
import { formatVersion, NewerFormatError } from './state-format'

/** How long a starting or stopping member waits for file operations. After that they go on in the background. */
export const patienceMs = 500
/**
 * How long a starting member waits for the removal of the dead members that it has found. After that it sends its
 * JoinGroup without their claims.
 */
const removalMs = 2000
/**
 * How long the removal of dead members waits for this member's id. There has to be a limit: a coordinator before
 * KIP-394 responds to the first JoinGroup only when the dead members are gone.
 */
const memberIdMs = 1000
/**
 * How long a process in a crash loop waits for DescribeGroups, which tells whether it is the only member. The limit is
 * short, because a rebalance may be waiting for this member.
 */
const describeMs = 2000

/** The content of a state file: what the next process needs to know if this member's process crashes. */
interface SavedState extends CrashRecord {
  readonly memberId: string
  readonly last: LastAssignment | null
}

type Dead = SavedState & { readonly file: DeadStateFile }

/** The ids of the dead members that this member has `removed`, and the `crashed` member whose file it has taken. */
interface Recovery {
  readonly removed: readonly string[]
  readonly crashed: Dead | undefined
}

/**
 * Lets a restarted process take the place of its crashed member at once. The group would otherwise wait for the dead
 * member's session timeout.
 *
 * A starting member looks in `StateDirectory` for members of its group whose process is certainly dead. It removes them
 * from the group, which is possible because Kafka accepts a LeaveGroup for any member id. It then claims the partitions
 * of one of them. If it is not certain that a process is dead, or if any step fails, the group waits as usual. A
 * process in a crash loop claims nothing, because its partitions would otherwise never be read.
 */
export class DeadMembers {
  private readonly directory: StateDirectory | undefined
  private readonly earlyCrashes: EarlyCrashes

  constructor(
    stateDirectory: string | false,
    private readonly group: Pick<Group, 'coordinator' | 'subscription' | 'reporter' | 'inBackground'>,
  ) {
    const { coordinator, reporter } = group
    this.earlyCrashes = new EarlyCrashes(reporter, () => group.inBackground(() => this.saveStateFile()))
    if (stateDirectory === false) return
    this.directory = new StateDirectory(stateDirectory, coordinator.groupId, error =>
      error instanceof NewerFormatError
        ? reporter.warnOnce(
            'state-file-too-new',
            { stateDirectory, formatVersion: error.formatVersion },
            `A crashed process has left a state file of format ${error.formatVersion} in ${stateDirectory}, and this release of kafkajs-sticky-assignor reads formats up to ${formatVersion}. The file is ignored, so the group waits for that process' sessionTimeout. This is expected after a rollback`,
          )
        : reporter.warnOnce(
            'state-directory-unusable',
            { stateDirectory, error: describeError(error) },
            `Cannot keep state files in ${stateDirectory} (${describeError(error)}), so a restart after a crash waits for sessionTimeout. ${remedyFor(error)}, or set the option stateDirectory to false`,
          ),
    )
  }

  /** Saves this member's id and last assignment for the next process on this host. Call it when either has changed. */
  saveStateFile(): void {
    const { memberId, instanceId } = this.group.coordinator
    const state: SavedState = { memberId, last: this.group.subscription.last, ...this.earlyCrashes.record }
    // A static member needs no state file: the coordinator itself replaces the member with the same instance id
    // (KIP-345).
    if (!this.directory || !memberId || instanceId) return
    this.earlyCrashes.startClock()
    void this.directory.keep(state)
  }

  /**
   * Removes the members that have crashed on this host, and inherits the claims of one of them. Never rejects.
   *
   * @param hasId resolves when this member has its id. From then on the coordinator waits for this member before it
   * completes a round, so the other members do not get the dead member's partitions.
   * @param leaseMs how long the group would have waited for a dead member
   * @returns 0, unless the process is in a crash loop. In that case the member inherits no claims, and has to stay out
   * of the group for the returned number of ms.
   */
  async replace(hasId: Promise<unknown>, leaseMs: number): Promise<number> {
    if (!this.directory) return 0
    const found = this.findDead()
    try {
      await within(hasId, memberIdMs)
    } catch {
      // The coordinator cannot be reached. The next attempt to join calls this method again.
      return 0
    }
    const replacing = found.then(dead => this.removeAndTake(dead))
    // The JoinGroup has to wait for the id in any case, so the time limits below start once the id has arrived.
    const [id] = await Promise.allSettled([hasId])
    const inTime = (await within(found, patienceMs))?.length ? await within(replacing, removalMs) : undefined
    if (inTime?.crashed && id.status === 'fulfilled') {
      const { crashed, removed } = inTime
      const waitMs = await this.giveWayMs(crashed, leaseMs)
      if (waitMs > 0) {
        const line = crashLoopLine(crashed.memberId, removed, this.earlyCrashes.count, waitMs)
        this.earlyCrashes.resetClock()
        this.group.reporter.membersDied(line, removed.length)
        return waitMs
      }
    }
    if (inTime) this.inherit(inTime)
    else this.group.inBackground(() => replacing.then(late => this.inherit(late)))
    return 0
  }

  /** Deletes the state file of a member that has stopped. Never rejects. */
  async deleteStateFile(): Promise<void> {
    this.earlyCrashes.resetClock()
    if (this.directory) await within(this.directory.close(), patienceMs)
  }

  private async findDead(): Promise<Dead[]> {
    const files = (await this.directory?.findDead()) ?? []
    return files.flatMap(file => (isSavedState(file.content) ? { ...file.content, file } : []))
  }

  private async removeAndTake(dead: readonly Dead[]): Promise<Recovery> {
    if (dead.length === 0) return { removed: [], crashed: undefined }
    // Any dead member would delay the round. So all are removed, including those whose process has not restarted yet.
    const removals = dead.filter(({ file }) => !file.isLabelled).map(each => this.remove(each))
    const removed = (await Promise.all(removals)).flat()
    return { removed, crashed: await this.takeStateFile() }
  }

  /** Inherits the crashed member's claims, unless this member has an assignment by now, and logs what was done. */
  private inherit({ removed, crashed }: Recovery): void {
    const { subscription, reporter } = this.group
    const last = crashed?.last
    const claimed = subscription.subscribed(last?.partitions ?? [])
    const isRestart = crashed?.clientId === reporter.clientId
    if (last && claimed.length > 0 && !subscription.last)
      subscription.rememberAssignment(isRestart ? last.generation : neverOwned, last.partitions)
    if (crashed) this.saveStateFile()
    if (removed.length + claimed.length === 0) return
    const line = memberDiedLine(crashed?.memberId ?? removed[0]!, removed, claimed, isRestart)
    reporter.membersDied(line, removed.length)
  }

  /**
   * Returns for how many ms a process in a crash loop has to stay out of the group; otherwise 0. The time counts from
   * the removal of the crashed member. A process removes all dead members of the group when its first consumer starts.
   * So it waits only once, even if it starts several consumers of the group one after another.
   */
  private async giveWayMs({ file }: Dead, leaseMs: number): Promise<number> {
    // The clock may have been set back since the removal.
    const remainingMs = () => Math.round(leaseMs - Math.max(0, Date.now() - file.labelledAt))
    const mustGiveWay = this.earlyCrashes.count >= loopCrashes && remainingMs() > 0 && (await this.mayOthersRead())
    return mustGiveWay ? remainingMs() : 0
  }

  /** Whether the group has other members. True if that cannot be found out, because stock kafkajs would wait too. */
  private async mayOthersRead(): Promise<boolean> {
    const { coordinator, reporter } = this.group
    const described = coordinator.describeGroup().catch(error => {
      reporter.featureUnavailable('DescribeGroups', error, 'a process in a crash loop stays out even if it is alone')
    })
    const group = await within(described, describeMs)
    return !group || group.members.some(({ memberId }) => memberId !== coordinator.memberId)
  }

  /**
   * Sends LeaveGroup for a dead member, and returns its id if that has removed the member. If its state file has claims
   * or a count of crashes, the file is then labelled with the coordinator's address, and stays until a member takes it.
   * Otherwise the file is deleted. If the coordinator does not know the id, the file is left alone, because it may be
   * from a group of the same name in another cluster.
   */
  private async remove({ memberId, last, earlyDeaths, file }: Dead): Promise<string[]> {
    const { coordinator, reporter } = this.group
    try {
      await coordinator.removeMember(memberId)
    } catch (error) {
      const consequence = 'a restart after a crash waits for sessionTimeout'
      if (!isUnknownMember(error)) reporter.featureUnavailable('LeaveGroup for a dead member', error, consequence)
      return []
    }
    await (last?.partitions.length || earlyDeaths ? file.setLabel(coordinator.address) : file.take())
    return [memberId]
  }

  /**
   * Takes the state file of one removed member, unless this member already has an assignment. A file qualifies if it
   * claims partitions of this member's topics. A file without any claims qualifies if it counts an early crash, because
   * a process can crash before it has saved its claims. Files with claims are preferred, then those with this member's
   * client id, then those with the newest generation.
   */
  private async takeStateFile(): Promise<Dead | undefined> {
    const { coordinator, subscription, reporter } = this.group
    const hasClaims = ({ last }: Dead) => subscription.subscribed(last?.partitions ?? []).length > 0
    const fits = (dead: Dead) =>
      dead.file.hasLabel(coordinator.address) && (dead.last?.partitions.length ? hasClaims(dead) : dead.earlyDeaths)
    const rank = (dead: Dead) => 2 * Number(hasClaims(dead)) + Number(dead.clientId === reporter.clientId)
    const generation = ({ last }: Dead) => last?.generation ?? -1
    const bestFirst = (a: Dead, b: Dead) => rank(b) - rank(a) || generation(b) - generation(a)
    for (const dead of (await this.findDead()).filter(fits).sort(bestFirst)) {
      if (subscription.last || !this.earlyCrashes.mayBeRestartOf(dead) || !(await dead.file.take())) continue
      this.earlyCrashes.continueFrom(dead)
      return dead
    }
    return undefined
  }
}

const isId = (value: unknown) => typeof value === 'number' && value === (value | 0) && value >= 0

function isSavedState(value: unknown): value is SavedState {
  const { memberId, last, earlyDeaths = 0 } = Object(value)
  if (typeof memberId !== 'string' || memberId === '' || !isId(earlyDeaths)) return false
  const isList = (list: unknown) => {
    const { topic, partitions } = Object(list)
    return typeof topic === 'string' && Array.isArray(partitions) && partitions.every(isId)
  }
  return last === null || (isId(last?.generation) && Array.isArray(last.partitions) && last.partitions.every(isList))
}
