// The onPartitionsAssigned, onPartitionsRevoked and onPartitionsLost of simulated services, and the checks of them.
// Whichever callbacks a member has, they do not overlap, and the records of a partition wait for them. A partition is
// assigned before it is revoked or lost, and is not given to a member before the previous one's callback has returned.
import type { AssignorOptions, PartitionsEvent } from '../../../src'
import { partitionKey, recordKey } from '../../support/history'
import { sleep } from '../runtime/clock'
import type { Call, Recorder } from './recorder'

const optionNames = { assigned: 'onPartitionsAssigned', revoked: 'onPartitionsRevoked', lost: 'onPartitionsLost' }
type Kind = keyof typeof optionNames

/** The callbacks that a service has, each with its duration in ms. With 0 it returns no promise. */
export type CallbackDurations = Partial<Record<Kind, number>>

interface Member {
  readonly name: string
  readonly killed?: boolean
  /** When it last joined as a new member, and so knew that it had no partitions; -1 if never. */
  readonly newAt: number
  /** By partition: when the coordinator last sent the member an assignment with that partition. */
  readonly assignedAt?: ReadonlyMap<string, number>
  /** Whether it may have lost its partitions at some time between `since` and now. */
  mayHaveLost(since: number): boolean
}

/** What the checks need of a simulation. */
interface Surroundings {
  readonly recorder: Recorder
  /** How long a member waits for a callback. */
  readonly callbackTimeoutMs: number
  log(text: string): void
  fail(kind: string, text: string): void
}

/** What one service can tell from its callbacks and its handler. */
interface View {
  readonly member: Member
  readonly has: CallbackDurations
  /** Its partitions, each with the time of its onPartitionsAssigned or, without that callback, of its first record. */
  readonly owned: Map<string, number>
  /** By partition: when the service last got it or one of its records. */
  readonly usedAt: Map<string, number>
  /** The partitions for which an onPartitionsAssigned has ever returned. */
  readonly prepared: Set<string>
  /** The partitions whose latest onPartitionsAssigned has thrown. */
  readonly failed: Set<string>
  readonly running: Set<{ what: Kind; keys: string[]; since: number }>
}

/** Until `until`, onPartitionsAssigned cannot load the partition `key`, or without one any partition. */
interface StoreFault {
  readonly how: 'throws' | 'hangs'
  readonly until: number
  readonly key: string | undefined
}

export class Callbacks {
  private storeFault: StoreFault | undefined
  private readonly views = new Map<string, View>()

  constructor(private readonly sim: Surroundings) {
    sim.recorder.onStarted.push(call => this.handlerStarted(call))
  }

  get isRunning() {
    return [...this.views.values()].some(({ member, running }) => running.size > 0 && !member.killed)
  }

  breakStore(fault: StoreFault) {
    this.storeFault = fault
  }

  private faultOf(keys: string[]) {
    const fault = this.storeFault
    return fault && this.sim.recorder.now() < fault.until && (!fault.key || keys.includes(fault.key))
      ? fault
      : undefined
  }

  /**
   * Returns the callbacks for a member's assignor options. `onCall` is called as each of them begins. It may return a
   * function for the callback to end with, which may throw.
   */
  of(
    member: Member,
    has: CallbackDurations,
    onCall: (what: Kind, keys: string[], ms: number) => (() => void) | undefined,
  ): AssignorOptions {
    const view: View = {
      member,
      has,
      owned: new Map(),
      usedAt: new Map(),
      prepared: new Set(),
      failed: new Set(),
      running: new Set(),
    }
    this.views.set(member.name, view)
    const callback = (what: Kind, usualMs: number) => (event: PartitionsEvent) => {
      const keys = keysOf(event.partitions)
      this.sim.log(`${member.name} callback: ${what} ${keys.join(' ') || 'nothing'}`)
      this.check(view, what, keys)
      const call = { what, keys, since: this.sim.recorder.now() }
      const fault = what === 'assigned' ? this.faultOf(keys) : undefined
      const ms = usualMs + (fault?.how === 'hangs' ? fault.until - call.since : 0)
      view.running.add(call)
      for (const key of keys) {
        view.failed.delete(key)
        if (what !== 'assigned') view.owned.delete(key)
        else for (const times of [view.owned, view.usedAt]) times.set(key, call.since)
      }
      const finish = onCall(what, keys, ms)
      const end = () => {
        view.running.delete(call)
        try {
          if (fault?.how === 'throws') throw new Error('the store is away')
          finish?.()
        } catch (error) {
          for (const key of keys) view.failed.add(key)
          throw error
        }
        if (what === 'assigned') for (const key of keys) view.prepared.add(key)
      }
      return ms === 0 ? end() : sleep(ms).then(end)
    }
    const kinds = Object.entries(has) as [Kind, number][]
    return Object.fromEntries(kinds.map(([what, ms]) => [optionNames[what], callback(what, ms)]))
  }

  private check(view: View, what: Kind, keys: string[]) {
    const { member, has, owned, usedAt, running } = view
    const { recorder } = this.sim
    const fail = (text: string) => this.sim.fail('callbacks', `${member.name}: ${text}`)
    for (const other of running) if (!this.hasTimedOut(other.since)) fail(`${what} while ${other.what} still runs`)
    for (const key of keys) {
      if (what === 'assigned') {
        if (!view.failed.has(key) && this.wasNotToldOfEnd(view, key)) fail(`${key} is assigned twice`)
        this.checkSoleOwner(view, key)
        continue
      }
      if ('assigned' in has && !owned.has(key)) fail(`${key} is ${what} and had not been assigned`)
      const call = recorder.runningOn(key).find(call => call.member === member.name)
      if (call && !((what === 'lost' || this.mayHaveLost(member, call.calledAt)) && this.hasTimedOut(call.calledAt)))
        fail(`${key} is ${what} while a handler works on it`)
      if (what === 'lost' && !member.mayHaveLost(usedAt.get(key) ?? 0))
        fail(`${key} is lost, although the member has been in the group since it last had a record of it`)
    }
  }

  private checkSoleOwner(view: View, key: string) {
    const { recorder } = this.sim
    for (const other of this.views.values()) {
      if (other === view || !('revoked' in other.has)) continue
      const release = [...other.running].find(({ what, keys }) => what === 'revoked' && keys.includes(key))
      if (!other.owned.has(key) && (!release || this.hasTimedOut(release.since))) continue
      // A stock leader gives a partition away before its owner can begin to release it.
      const since = other.owned.get(key) ?? other.usedAt.get(key) ?? other.member.assignedAt?.get(key) ?? 0
      if (this.mayHaveLost(other.member, since) || this.mayHaveLost(view.member, recorder.now())) continue
      this.sim.fail('callbacks', `${view.member.name} gets ${key} while it is ${other.member.name}'s`)
    }
  }

  private handlerStarted(call: Call) {
    const view = this.views.get(call.member)
    if (!view) return
    const { member, has, owned, running } = view
    const key = partitionKey(call)
    const fail = (text: string) => this.sim.fail('callbacks', `${member.name} handles ${recordKey(call)}${text}`)
    if ('assigned' in has && !view.prepared.has(key)) fail(' before any onPartitionsAssigned for it has returned')
    if (view.failed.has(key)) fail(', although its onPartitionsAssigned has thrown')
    view.usedAt.set(key, call.start)
    for (const { what, keys, since } of running)
      if (keys.includes(key) && (what === 'assigned' || !this.hasTimedOut(since)))
        fail(` before ${optionNames[what]} has returned`)
    const since = owned.get(key) ?? -1
    if ('assigned' in has) {
      if (since <= member.newAt) fail(', which is not assigned to it')
    } else if (since < 0 || member.mayHaveLost(since)) owned.set(key, call.start)
    this.checkSoleOwner(view, key)
  }

  /** Called after a member's disconnect(). Checks that each partition assigned to it was also revoked or lost. */
  ended(name: string) {
    const view = this.views.get(name)
    const keys = view ? [...view.owned.keys()].filter(key => this.wasNotToldOfEnd(view, key)) : []
    if (keys.length > 0) this.sim.fail('callbacks', `${name} has stopped; never revoked: ${keys}`)
  }

  /** Whether the service takes the partition for its own, although it has the callback that would have ended that. */
  private wasNotToldOfEnd({ member, has, owned }: View, key: string) {
    const since = owned.get(key)
    return since !== undefined && 'revoked' in has && ('lost' in has || !this.mayHaveLost(member, since))
  }

  private mayHaveLost(member: Member, since: number) {
    return this.sim.recorder.excuse('lost partition', member.mayHaveLost(since))
  }

  private hasTimedOut(since: number) {
    const { recorder, callbackTimeoutMs } = this.sim
    // Timers count whole milliseconds.
    return recorder.excuse('callback timeout', recorder.now() - since > callbackTimeoutMs - 2)
  }
}

export const keysOf = (partitions: PartitionsEvent['partitions']) =>
  Object.entries(partitions).flatMap(([topic, ids]) => ids.map(id => `${topic}-${id}`))
