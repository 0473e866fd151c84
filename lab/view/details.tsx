/** The panel that opens at a click on a partition. For each strategy it says whether, where and why the partition moved. */

import { strategies } from '../../src/tools/kafka-sticky'
import { type Outcome, running } from '../../src/tools/scenario/simulate'
import { hasStayed } from '../model/figures'
import { descriptions, isSticky } from './descriptions'
import { group, outcomeOf, state, update } from './state'

export function Details() {
  if (!state.selected) return null
  const { topic, partition } = state.selected
  const name = `${topic}-${partition}`
  const exists = group().topics.some(other => other.topic === topic && other.partitions > partition)
  return (
    <aside class="details card" aria-label={`Partition ${name}`}>
      <h2>
        {name} <small>{exists ? `at step ${state.step}` : `does not exist at step ${state.step}`}</small>
        <button type="button" class="quiet" aria-label="Close" onClick={() => update({ selected: undefined })}>
          ×
        </button>
      </h2>
      <table>
        <tbody>
          {exists &&
            strategies.map(strategy => <Path key={strategy} outcome={outcomeOf(strategy)} {...state.selected!} />)}
        </tbody>
      </table>
    </aside>
  )
}

function Path({ outcome, topic, partition }: { topic: string; partition: number; outcome: Outcome }) {
  const from = outcome.before.get(topic)?.[partition] ?? null
  const to = outcome.owners.get(topic)?.[partition] ?? null
  const stays = hasStayed(outcome, topic, partition, to)
  return (
    <tr class={stays ? 'faint' : undefined}>
      <th scope="row">{outcome.strategy}</th>
      <td class="path">{stays ? (to ?? 'nobody') : `${from ?? 'nobody'} → ${to ?? 'nobody'}`}</td>
      <td>{stays ? 'stays' : explain(outcome, `${topic}-${partition}: `, from, to)}</td>
    </tr>
  )
}

/**
 * Explains why a partition moved. For a sticky strategy, this is the planner's reason line that starts with `prefix`,
 * such as `orders-3: `. For range and roundrobin, it is the strategy's general rule.
 */
function explain({ strategy, rounds }: Outcome, prefix: string, from: string | null, to: string | null): string {
  if (to === null) return 'no consumer subscribes to its topic'
  if (!isSticky(strategy)) return descriptions[strategy].rule
  const reasons = rounds.flatMap(({ plan }) => plan.reasons())
  const reason = reasons.find(line => line.startsWith(prefix))?.slice(prefix.length) ?? ''
  const path = [`${from} → ${to}, `, `→ ${to}, `].find(start => reason.startsWith(start)) ?? ''
  const gone = from !== null && !running(group()).some(({ id }) => id === from)
  return `${gone ? `${from} is gone: ` : ''}${reason.slice(path.length)}`
}
