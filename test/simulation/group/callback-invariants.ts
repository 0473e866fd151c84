// @ts-nocheck
// Checks the callbacks onPartitionsAssigned, onPartitionsRevoked and onPartitionsLost. A partition must be assigned before it is
// revoked or lost, a member's callbacks must not overlap, and a partition must not be assigned to two members at once.
import { sleep } from '../runtime/clock'

export class CallbackInvariants {
  /**
   * By `topic-partition`: the set of members for which onPartitionsAssigned has reported the partition, and no callback has taken
   * it away since. Two members in a set are a violation, unless one may have been evicted from the group without knowing it yet.
   */
  owners = new Map()
  constructor(sim) {
    this.sim = sim
  }

  /** Returns the three rebalance callbacks for a member's assignor options. They check the rules at the top of this file. */
  of(member) {
    member.hasCallbacks = true
    const call = what => event => this.call(member, what, keysOf(event))
    return {
      onPartitionsAssigned: call('assigned'),
      onPartitionsRevoked: call('revoked'),
      onPartitionsLost: call('lost'),
    }
  }

  async call(member, what, keys) {
    const { checker, config } = this.sim
    member.log(`callback: ${what} ${keys.join(' ') || 'nothing'}`)
    const fail = text => {
      if (!member.gone) checker.fail('callbacks', `${member.name}: ${text}`, member)
    }
    if (member.callback) fail(`${what} while ${member.callback} still runs`)
    member.callback = what
    if (what === 'assigned') member.assigning = keys
    for (const key of keys) {
      const isOwner = this.has(member, key)
      if (what !== 'assigned') {
        member.sought.delete(key)
        if (!isOwner && !checker.mayBeZombie(member)) fail(`${key} is ${what} and had not been assigned`)
        if (what === 'revoked' && checker.running.get(key)?.some(r => r.member === member))
          fail(`${key} is revoked while a handler works on it`)
        continue
      }
      if (isOwner) fail(`${key} is assigned twice`)
      const owners = this.owners.get(key) ?? new Set()
      for (const owner of owners)
        if (owner !== member && !checker.mayBeZombie(owner) && !checker.mayBeZombie(member))
          fail(`${key} is assigned while it is ${owner.name}'s`)
      this.owners.set(key, owners.add(member))
    }
    const release = () => {
      for (const key of keys) this.owners.get(key)?.delete(member)
    }
    if (what === 'lost') release()
    if (what === 'assigned' && config.seeksBack) for (const key of keys) member.seekBack(key)
    await sleep(config.callbackMs)
    if (what === 'revoked') release()
    member.callback = member.assigning = null
  }

  has(member, key) {
    return this.owners.get(key)?.has(member) ?? false
  }

  handlerStarted(call, key) {
    const { checker } = this.sim
    const { member, offset } = call
    const sought = member.sought.get(key) ?? offset
    if (offset !== sought)
      checker.fail('seek undone', `${member.name} begins ${key}@${offset}, sought ${sought}`, member)
    member.sought.delete(key)
    if (member.assigning?.includes(key) && !checker.mayOverlap(call))
      checker.fail('callbacks', `${member.name} handles ${key} before onPartitionsAssigned has returned`, member)
    if (member.hasCallbacks && !this.has(member, key) && !checker.mayOverlap(call))
      checker.fail('callbacks', `${member.name} handles ${key}@${offset}, which is not assigned to it`, member)
  }

  /** Called after a member's disconnect(). Checks that each partition assigned to the member was also revoked or lost. */
  ended(member) {
    const left = [...this.owners.keys()].filter(key => this.has(member, key))
    for (const key of left) this.owners.get(key).delete(member)
    if (left.length) this.sim.checker.fail('callbacks', `${member.name} has stopped; never revoked: ${left}`, member)
  }
}

const keysOf = ({ partitions }) => Object.entries(partitions).flatMap(([topic, ids]) => ids.map(id => `${topic}-${id}`))
