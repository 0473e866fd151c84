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

/** How long a callback waits for earlier ones at most. */
const longestQueueMs = 10_000

interface Member {
  readonly name: string
  /** When it last found out that it had lost its partitions; -1 if never. */
  readonly lostAt: number
  /** Whether it may ever have lost partitions. That can also happen unnoticed, just before it stops. */
  readonly mayHaveLost: boolean
}

/** What the checks need of a simulation. */
interface Surroundings<M> {
  readonly recorder: Recorder
  log(text: string): void
  /** Whether the member may have lost its partitions without noticing. */
  mayBeZombie(member: M): boolean
  fail(kind: string, text: string): void
}

/** What one service can tell from its callbacks and its handler. */
interface View<M> {
  readonly member: M
  readonly has: CallbackDurations
  /** Its partitions, each with the time of its onPartitionsAssigned or, without that callback, of its first record. */
  readonly owned: Map<string, number>
  /** By partition: when the handler was last called. */
  readonly calledAt: Map<string, number>
  /** When onPartitionsLost was last called. */
  toldOfLossAt: number
  running?: { what: Kind; keys: string[] } | undefined
}

export class Callbacks<M extends Member> {
  private readonly views = new Map<string, View<M>>()

  constructor(private readonly sim: Surroundings<M>) {
    sim.recorder.onStarted = call => this.handlerStarted(call)
  }

  get isRunning() {
    return [...this.views.values()].some(({ running }) => running)
  }

  /** Returns the callbacks for a member's assignor options. `onCall` is called as each of them begins. */
  of(member: M, has: CallbackDurations, onCall: (what: Kind, keys: string[], ms: number) => void): AssignorOptions {
    const view: View<M> = { member, has, owned: new Map(), calledAt: new Map(), toldOfLossAt: -1 }
    this.views.set(member.name, view)
    const callback = (what: Kind, ms: number) => (event: PartitionsEvent) => {
      const keys = keysOf(event.partitions)
      this.sim.log(`${member.name} callback: ${what} ${keys.join(' ') || 'nothing'}`)
      this.check(view, what, keys)
      view.running = { what, keys }
      if (what === 'lost') view.toldOfLossAt = this.sim.recorder.now()
      for (const key of keys) {
        if (what === 'assigned') view.owned.set(key, this.sim.recorder.now())
        if (what === 'lost') view.owned.delete(key)
      }
      onCall(what, keys, ms)
      const end = () => {
        if (what === 'revoked') for (const key of keys) view.owned.delete(key)
        view.running = undefined
      }
      return ms === 0 ? end() : sleep(ms).then(end)
    }
    const kinds = Object.entries(has) as [Kind, number][]
    return Object.fromEntries(kinds.map(([what, ms]) => [optionNames[what], callback(what, ms)]))
  }

  private check(view: View<M>, what: Kind, keys: string[]) {
    const { member, has, owned, calledAt, running } = view
    const fail = (text: string) => this.sim.fail('callbacks', `${member.name}: ${text}`)
    if (running) fail(`${what} while ${running.what} still runs`)
    for (const key of keys) {
      if (what === 'assigned' && owned.has(key) && isToldOfEveryEnd(view)) fail(`${key} is assigned twice`)
      if (what === 'assigned') this.checkSoleOwner(view, key)
      else if ('assigned' in has && !owned.has(key)) fail(`${key} is ${what} and had not been assigned`)
      if (what === 'revoked' && this.sim.recorder.runningOn(key).some(call => call.member === member.name))
        fail(`${key} is revoked while a handler works on it`)
      // A member that stops after its session has expired calls onPartitionsLost without having noticed a loss before.
      if (what === 'lost' && member.lostAt > view.toldOfLossAt && (calledAt.get(key) ?? -1) > member.lostAt)
        fail(`${key} is handled again before onPartitionsLost is called`)
    }
  }

  private checkSoleOwner(view: View<M>, key: string) {
    const { sim } = this
    if (sim.mayBeZombie(view.member)) return
    for (const other of this.views.values()) {
      const since = other.owned.get(key)
      if (other === view || since === undefined || !('revoked' in other.has) || sim.mayBeZombie(other.member)) continue
      // Nobody waits for the callbacks of a member that has lost its partitions, not even for those that were queued.
      if (other.member.lostAt < 0 || since > other.member.lostAt + longestQueueMs)
        sim.fail('callbacks', `${view.member.name} gets ${key} while it is ${other.member.name}'s`)
    }
  }

  private handlerStarted(call: Call) {
    const view = this.views.get(call.member)
    // A batch that was running at an eviction cannot be interrupted.
    if (!view || call.calledAt <= view.member.lostAt) return
    const { member, has, owned, running } = view
    const key = partitionKey(call)
    const fail = (text: string) => this.sim.fail('callbacks', `${member.name} handles ${recordKey(call)}${text}`)
    view.calledAt.set(key, call.calledAt)
    if (running?.keys.includes(key)) fail(` before ${optionNames[running.what]} has returned`)
    if (!('assigned' in has)) owned.set(key, owned.get(key) ?? call.calledAt)
    else if (!((owned.get(key) ?? -1) > member.lostAt)) fail(', which is not assigned to it')
    this.checkSoleOwner(view, key)
  }

  /** Called after a member's disconnect(). Checks that each partition assigned to it was also revoked or lost. */
  ended(name: string) {
    const view = this.views.get(name)
    if (view && view.owned.size > 0 && isToldOfEveryEnd(view))
      this.sim.fail('callbacks', `${name} has stopped; never revoked: ${[...view.owned.keys()]}`)
  }
}

const isToldOfEveryEnd = ({ member, has }: View<Member>) => 'revoked' in has && ('lost' in has || !member.mayHaveLost)

export const keysOf = (partitions: PartitionsEvent['partitions']) =>
  Object.entries(partitions).flatMap(([topic, ids]) => ids.map(id => `${topic}-${id}`))
