import { isUnknownMember } from '../../cluster/failures'
import { describeError } from '../../errors'
import { memberDiedLine } from '../../report/log-lines'
import { within } from '../../timing'
import type { Group } from '../membership'
import type { LastAssignment } from '../subscription'
import { remedyFor } from './note-folder'
import { type DeadNote, StateDirectory } from './state-directory'

/** How long a start or a stop waits for files. The work goes on in the background. */
export const patienceMs = 500
/** How long a start waits for the removal of the dead that it has found. An earlier JoinGroup lacks their claims. */
const removalMs = 2000
/** How long the removal waits for the new id. A coordinator that issues none makes JoinGroup wait for the dead. */
const memberIdMs = 1000

/** What a member leaves behind if its process dies. */
interface Note {
  readonly memberId: string
  readonly last: LastAssignment | null
}

type Dead = Note & { readonly file: DeadNote }

/**
 * A member that starts where another one of its group has died removes that one from the group, and claims its
 * partitions. The group would otherwise wait for the dead member's session timeout. Kafka accepts a LeaveGroup for any
 * member id, and `StateDirectory` has the proof of the death. Without a proof, and after any failure, nothing is done.
 */
export class DeadMembers {
  private readonly notes: StateDirectory | undefined

  constructor(
    stateDirectory: string | false,
    private readonly group: Pick<Group, 'coordinator' | 'subscription' | 'reporter'>,
  ) {
    const { coordinator, reporter } = group
    if (stateDirectory === false) return
    this.notes = new StateDirectory(stateDirectory, coordinator.groupId, error =>
      reporter.warnOnce(
        'state-directory-unusable',
        { stateDirectory, error: describeError(error) },
        `Cannot keep notes in ${stateDirectory} (${describeError(error)}), so a restart after a crash waits for sessionTimeout. ${remedyFor(error)}, or set the option stateDirectory to false`,
      ),
    )
  }

  /** Notes this member's id and last assignment for the process that starts here next. Call it whenever one of the two has changed. */
  leaveNote(): void {
    const { memberId, instanceId } = this.group.coordinator
    const note: Note = { memberId, last: this.group.subscription.last }
    // A static member needs none: the coordinator itself replaces the member that has its instance id (KIP-345).
    if (memberId && !instanceId) void this.notes?.keep(note)
  }

  /**
   * Removes the members that have died here, and makes the claims of one of them this member's own. Never rejects.
   *
   * @param hasId resolves when this member has its id. A round waits for it from then on, so that the others do not
   * share out the dead member's partitions.
   */
  async replace(hasId: Promise<unknown>): Promise<void> {
    if (!this.notes) return
    const found = this.findDead()
    try {
      await within(hasId, memberIdMs)
    } catch {
      // The coordinator cannot be reached. The next attempt to join comes here again.
      return
    }
    const replacing = found.then(dead => this.removeAndInherit(dead))
    // The JoinGroup has to wait for the id in any case, so the limits count from then.
    await hasId.catch(() => {})
    if ((await within(found, patienceMs))?.length) await within(replacing, removalMs)
  }

  /** Deletes the note of a member that has stopped. Never rejects. */
  async deleteNote(): Promise<void> {
    if (this.notes) await within(this.notes.close(), patienceMs)
  }

  private async findDead(): Promise<Dead[]> {
    const files = (await this.notes?.findDead()) ?? []
    return files.flatMap(file => (isNote(file.content) ? { ...file.content, file } : []))
  }

  private async removeAndInherit(dead: readonly Dead[]): Promise<void> {
    const { subscription, reporter } = this.group
    if (dead.length === 0) return
    // Any dead member would hold up the round, so all of them go, also those that have yet to be restarted.
    const removals = dead.filter(({ file }) => !file.isLabelled).map(each => this.remove(each))
    const removed = (await Promise.all(removals)).flat()
    const deadMember = await this.inherit()
    if (removed.length === 0 && !deadMember) return
    const claimed = subscription.subscribed(deadMember?.last?.partitions ?? [])
    reporter.membersDied(memberDiedLine(deadMember?.memberId ?? removed[0]!, removed, claimed), removed.length)
  }

  /**
   * Sends LeaveGroup for a dead member, and returns its id if that has removed it. Its note is then labelled with the
   * coordinator's address, and waits for a member to claim it. If the coordinator does not know the id, the note is left alone:
   * it may be from a group of the same name in another cluster.
   */
  private async remove({ memberId, last, file }: Dead): Promise<string[]> {
    const { coordinator, reporter } = this.group
    try {
      await coordinator.removeMember(memberId)
    } catch (error) {
      const consequence = 'a restart after a crash waits for sessionTimeout'
      if (!isUnknownMember(error)) reporter.featureUnavailable('LeaveGroup for a dead member', error, consequence)
      return []
    }
    await (last?.partitions.length ? file.setLabel(coordinator.address) : file.take())
    return [memberId]
  }

  /** Takes the newest claims that a removed member has left on this member's topics, unless it has claims already. */
  private async inherit(): Promise<Note | undefined> {
    const { coordinator, subscription } = this.group
    const fits = ({ file, last }: Dead) =>
      file.hasLabel(coordinator.address) && subscription.subscribed(last?.partitions ?? []).length > 0
    const newestFirst = (await this.findDead()).filter(fits).sort((a, b) => b.last!.generation - a.last!.generation)
    for (const dead of newestFirst) {
      if (subscription.last || !(await dead.file.take())) continue
      if (!subscription.last) subscription.rememberAssignment(dead.last!.generation, dead.last!.partitions)
      this.leaveNote()
      return dead
    }
    return undefined
  }
}

const isId = (value: unknown) => typeof value === 'number' && value === (value | 0) && value >= 0

function isNote(value: unknown): value is Note {
  const { memberId, last } = Object(value)
  if (typeof memberId !== 'string' || memberId === '') return false
  const isList = (list: unknown) => {
    const { topic, partitions } = Object(list)
    return typeof topic === 'string' && Array.isArray(partitions) && partitions.every(isId)
  }
  return last === null || (isId(last?.generation) && Array.isArray(last.partitions) && last.partitions.every(isList))
}
