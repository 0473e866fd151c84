/** Says why the partitions of a scenario's step have moved. */

import { nobody } from '../../src/planner/input/claims'
import { NumberedPlan } from '../../src/planner/output/numbered-plan'
import { reasonsFor } from '../../src/planner/output/reasons'
import { unreadReason } from '../../src/tools/kafkajs-round-robin'
import type { Played } from '../../src/tools/scenario/play'
import { type Action, partitionsOf, type Scenario } from '../../src/tools/scenario/scenario'
import type { Run } from './simulate'
import { describeStep } from './wording'

const departures: Partial<Record<Action['do'], string>> = {
  crash: 'has crashed',
  leave: 'has left',
  stop: 'is stopped by the deploy',
}

/**
 * Maps each partition that gets another owner in the step, or that nobody reads, to a line such as
 * `t-0: W → Z, W has crashed`. A move that the step forces is explained by the step, because the planner sees only who is
 * in the group now. Any other is the strategy's answer to the step, so its line has both.
 */
export function reasonsOf(scenario: Scenario, { setup, outcomes }: Run, step: number): Map<string, string> {
  const outcome = outcomes[step]!
  const { before, owners, rounds, firstOwned } = outcome
  const { topics, consumers } = outcome.service
  const actions = scenario.steps.slice(0, step).flat()
  const event = describeStep(scenario.steps[step - 1] ?? [], outcomes[step - 1]?.service)

  function forcedBy(topic: string, name: string): string | undefined {
    const id = before.get(name)
    if (firstOwned.has(name)) return `${name} gets its first owner, which is no move`
    if (id === undefined) return `nobody owned ${name}`
    const consumer = consumers.find(each => each.id === id)
    if (consumer)
      return consumer.topics?.includes(topic) === false ? `${id} no longer subscribes to ${topic}` : undefined
    const last = actions.findLast(action => 'consumer' in action && action.consumer.id === id)!
    const handsOver = rounds[0]!.members.some(({ memberId }) => memberId === id)
    return `${id} ${departures[last.do]}${handsOver ? ', and hands over' : ''}`
  }

  const read = new Set(rounds.at(-1)?.members.flatMap(member => member.topics))
  const all = partitionsOf(topics)
  const unread = new Set(all.flatMap(({ topic, name }) => (read.has(topic) && !owners.has(name) ? name : [])))
  const moves = all.filter(({ name }) => before.get(name) !== owners.get(name) || unread.has(name))
  const forced = new Map(moves.map(({ topic, name }) => [name, forcedBy(topic, name)]))
  const planned = setup.reason || moves.length === 0 ? [] : plannersReasons(outcome)

  function lineOf(name: string): string {
    const [from, to] = [before.get(name), owners.get(name)]
    const move = `${name}: ${from === undefined ? '' : `${from} `}→ ${to ?? 'nobody'}`
    const cause = unread.has(name) ? unreadReason : forced.get(name)
    if (cause && (from !== undefined || to === undefined)) return `${move}, ${cause}`
    // A chain of moves can begin with a forced one.
    const chosen = planned
      .find(line => line.startsWith(`${move}, `))
      ?.slice(move.length + 2)
      .replace(/nobody owned ([^;]+)/, (all, first) =>
        firstOwned.has(first) ? `${first} is new` : (forced.get(first) ?? all),
      )
    return `${move}, ${[event, cause ?? setup.reason ?? chosen].filter(Boolean).join(': ')}`
  }
  return new Map(moves.map(({ name }) => [name, lineOf(name)]))
}

/**
 * Only the first round knows the earlier owners, and only the last one the new owners: it may choose others that are
 * equally good. So this explains the way from the first round's claims to the last round's assignment.
 */
function plannersReasons({ rounds: [first], owners }: Played): string[] {
  if (!(first?.plan instanceof NumberedPlan)) return []
  const { outcome, memberIds } = first.plan
  const { topics, start } = outcome.group
  const indexes = new Map(memberIds.map((id, m) => [id, m]))
  const planned = partitionsOf(topics.map((topic, t) => ({ topic, partitions: start[t + 1]! - start[t]! })))
  const final = Int32Array.from(planned, ({ name }) => indexes.get(owners.get(name)!) ?? nobody)
  return reasonsFor({ ...outcome, owners: final })
}
