// Checks onPartitionsAssigned, onPartitionsRevoked and onPartitionsLost. A partition must be assigned before it is
// revoked or lost, a member's callbacks must not overlap, and a partition must not be assigned to two members at once.
import type { AssignorOptions, PartitionsEvent } from '../../../../src'
import { partitionKey, recordKey } from '../../../support/history'
import type { Call } from '../../driver/recorder'
import { sleep } from '../../runtime/clock'
import type { PodFacts, World } from './world'

type Kind = 'assigned' | 'revoked' | 'lost'

export class CallbackInvariants {
  /** For each member with callbacks: the partitions that its callbacks have reported as its own. */
  private readonly owned = new Map<PodFacts, Set<string>>()
  private readonly running = new Map<PodFacts, { what: Kind; keys: string[] }>()

  constructor(private readonly sim: World) {}

  /** Returns the three callbacks for a member's assignor options. `onAssigned` is called with each new partition. */
  of(member: PodFacts, onAssigned: (key: string) => void): AssignorOptions {
    const owned = this.owned.get(member) ?? new Set<string>()
    this.owned.set(member, owned)
    const callback = (what: Kind) => async (event: PartitionsEvent) => {
      const keys = keysOf(event.partitions)
      this.check(member, what, keys)
      this.running.set(member, { what, keys })
      for (const key of keys) {
        if (what === 'lost') owned.delete(key)
        if (what !== 'assigned') continue
        owned.add(key)
        onAssigned(key)
      }
      await sleep(this.sim.config.callbackMs)
      if (what === 'revoked') for (const key of keys) owned.delete(key)
      this.running.delete(member)
    }
    return {
      onPartitionsAssigned: callback('assigned'),
      onPartitionsRevoked: callback('revoked'),
      onPartitionsLost: callback('lost'),
    }
  }

  private check(member: PodFacts, what: Kind, keys: string[]) {
    const { sim } = this
    sim.log(`${member.name} callback: ${what} ${keys.join(' ') || 'nothing'}`)
    if (member.gone) return
    const fail = (text: string) => sim.fail('callbacks', `${member.name}: ${text}`, member)
    const running = this.running.get(member)
    if (running) fail(`${what} while ${running.what} still runs`)
    for (const key of keys) {
      const owners = [...this.owned].flatMap(([owner, owned]) => (owned.has(key) ? owner : []))
      if (what === 'assigned' && owners.includes(member)) fail(`${key} is assigned twice`)
      if (what === 'revoked' && sim.recorder.runningOn(key).some(call => call.member === member.name))
        fail(`${key} is revoked while a handler works on it`)
      if (sim.mayBeZombie(member)) continue
      if (what !== 'assigned' && !owners.includes(member)) fail(`${key} is ${what} and had not been assigned`)
      const other = owners.find(owner => owner !== member && !sim.mayBeZombie(owner))
      if (what === 'assigned' && other) fail(`${key} is assigned while it is ${other.name}'s`)
    }
  }

  handlerStarted(member: PodFacts, call: Call) {
    const { sim } = this
    const owned = this.owned.get(member)
    // A batch that was running at an eviction cannot be interrupted.
    if (!owned || sim.mayBeZombie(member) || call.calledAt <= member.lostAt) return
    const running = this.running.get(member)
    const fail = (text: string) => sim.fail('callbacks', `${member.name} handles ${recordKey(call)}${text}`, member)
    if (running?.what === 'assigned' && running.keys.includes(partitionKey(call)))
      fail(' before onPartitionsAssigned has returned')
    if (!owned.has(partitionKey(call))) fail(', which is not assigned to it')
  }

  /** Called after a member's disconnect(). Checks that each partition assigned to it was also revoked or lost. */
  ended(member: PodFacts) {
    const left = [...(this.owned.get(member) ?? [])]
    if (left.length) this.sim.fail('callbacks', `${member.name} has stopped; never revoked: ${left}`, member)
  }
}

export const keysOf = (partitions: PartitionsEvent['partitions']) =>
  Object.entries(partitions).flatMap(([topic, ids]) => ids.map(id => `${topic}-${id}`))
