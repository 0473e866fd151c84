// The REBALANCING and GROUP_JOIN listeners of a scenario's consumers, and the checks of what they may rely on.
import { partitionKey } from '../../../support/history'
import { keysOf } from '../../driver/callbacks'
import { rebalanceEvents } from '../../driver/events'
import type { Service } from '../../driver/service'
import type { Member } from './member'
import type { World } from './world'

/** Adds the listeners of `config.listeners`. One that takes time calls `pause` with its duration. */
export function addListeners(sim: World, member: Member, service: Service, pause: (ms: number) => void) {
  const { config, recorder } = sim
  const mayDiscard = !config.options.serviceKeepsUncommittedRecords

  for (const type of rebalanceEvents) {
    const ms = config.listeners[type]
    if (ms === undefined) continue
    service.on(type, payload => {
      sim.log(`${member.name} listener: ${type}`)
      const listed = 'memberAssignment' in payload ? keysOf(payload.memberAssignment) : undefined
      for (const call of [...recorder.running].filter(call => call.member === member.name)) {
        const key = partitionKey(call)
        const unless = { 'event beside a lost call': member.mayHaveLost(call.calledAt) }
        const fail = (text: string) => sim.fail('listeners', `${member.name}: ${text}`, { member, unless })
        if (mayDiscard) fail(`${type} while a handler works on ${key}`)
        if (listed?.includes(key) === false) fail(`${type} lacks ${key}, on which a handler works`)
      }
      // Uncommitted records come again.
      if (mayDiscard && !config.autoCommit) recorder.note('restart', member)
      if (ms > 0) pause(ms)
    })
  }
}
