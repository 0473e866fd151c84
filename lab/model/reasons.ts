/** Says why the partitions of a scenario's step have moved. */

import { type Action, partitionsOf, type Scenario, servicesOf } from '../../src/tools/scenario/scenario'
import type { Run } from './simulate'

const departures: Partial<Record<Action['do'], string>> = {
  crash: 'has crashed',
  leave: 'has left',
  stop: 'is stopped by the deploy',
}

/**
 * Maps each partition that moves in the step to a line such as `t-0: W → Z, W has crashed`. A move that the step forces
 * is explained by the step, because the planner sees only who is in the group now. Any other is the strategy's choice.
 */
export function reasonsOf(scenario: Scenario, { setup, outcomes }: Run, step: number): Map<string, string> {
  const { before, owners, rounds } = outcomes[step]!
  const services = servicesOf(scenario)
  const { topics, consumers } = services[step]!
  const existed = new Set(partitionsOf(services[step - 1]?.topics ?? topics).map(({ name }) => name))
  const actions = scenario.steps.slice(0, step).flat()

  function forcedBy(topic: string, name: string): string | undefined {
    const id = before.get(name)
    if (id === undefined) return existed.has(name) ? `nobody owned ${name}` : `${name} is new`
    const consumer = consumers.find(each => each.id === id)
    if (consumer)
      return consumer.topics?.includes(topic) === false ? `${id} no longer subscribes to ${topic}` : undefined
    const last = actions.findLast(action => 'consumer' in action && action.consumer.id === id)!
    const handsOver = rounds[0]!.members.some(({ memberId }) => memberId === id)
    return `${id} ${departures[last.do]}${handsOver ? ', and hands over' : ''}`
  }

  const moves = partitionsOf(topics).filter(({ name }) => before.get(name) !== owners.get(name))
  const forced = new Map(moves.map(({ topic, name }) => [name, forcedBy(topic, name)]))
  // The first round decides. In the second, a moving partition has been revoked, and so seems to have no owner.
  const planned = setup.reason ? [] : rounds.flatMap(({ plan }) => plan.reasons())

  function lineOf(name: string): string {
    const [from, to] = [before.get(name), owners.get(name)]
    const move = `${name}: ${from === undefined ? '' : `${from} `}→ ${to ?? 'nobody'}`
    const why = forced.get(name) ?? setup.reason
    if (why) return `${move}, ${why}`
    // A chain of moves can begin with a forced one.
    const line = planned.find(each => each.startsWith(`${name}: `)) ?? move
    return line.replace(/nobody owned ([^;]+)/, (all, first) => forced.get(first) ?? all)
  }
  return new Map(moves.map(({ name }) => [name, lineOf(name)]))
}
