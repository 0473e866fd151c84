/** Draws a board for each strategy: a card that shows which consumer has which partitions, and which of them just moved. */

import { type Strategy, strategies } from '../../src/tools/kafka-sticky'
import { partitionsOf } from '../../src/tools/scenario/scenario'
import { countsOf, type Outcome, type Round, subscription } from '../../src/tools/scenario/simulate'
import { formatRange, hasStayed, idleOf, otherRackOf } from '../model/figures'
import { CopyButton, Switch } from './controls'
import { descriptions, isSticky } from './descriptions'
import { type Chip, Rows } from './rows'
import { group, outcomeOf, showRound, state, update } from './state'

/** If no consumer has more than this many partitions, they are drawn beside the consumer's name instead of below it. */
const BESIDE_NAME = 4
/** If any consumer has more than this many partitions, they are all drawn without their ids, so that the boards fit the screen. */
const WITH_NUMBERS = 10

export function Boards() {
  // All boards share one CSS grid, so that a consumer's row is at the same height on every board. The grid has a row
  // for each consumer, and one more for unassigned partitions.
  const rows = group().consumers.length + 1
  const shares = strategies.flatMap(strategy => [...countsOf(group(), outcomeOf(strategy).owners).values()])
  const most = Math.max(0, ...shares)
  const size = most <= BESIDE_NAME ? 'compact' : most > WITH_NUMBERS ? 'dense' : ''
  return (
    <section aria-label="Boards">
      <Switch
        name="Strategy"
        options={strategies}
        value={strategies.indexOf(state.frontBoard)}
        onChange={i => update({ frontBoard: strategies[i]! })}
      />
      <div class={`boards ${size}`} style={`--rows:${rows}`}>
        {strategies.map(strategy => (
          <Board key={strategy} strategy={strategy} />
        ))}
      </div>
    </section>
  )
}

function Board({ strategy }: { strategy: Strategy }) {
  const outcome = outcomeOf(strategy)
  const round = outcome.rounds.at(state.showsFirstRound ? 0 : -1)
  const all = partitionsOf(group().topics).map(({ topic, partition }) => chipOf(outcome, round, topic, partition))
  const rows = group().consumers.map(consumer => {
    const { id, down, rackId } = consumer
    const chips = all.filter(chip => chip.to === id)
    const count = chips.filter(chip => chip.status !== 'waiting').length
    const ifNone = chips.length > 0 ? 'waits' : subscription(group(), consumer).length > 0 ? 'idle' : 'no topic'
    return { id, name: rackId ? `${id} (${rackId})` : id, summary: down ? 'down' : count || ifNone, chips }
  })
  return (
    <article class={`board card ${state.frontBoard === strategy ? '' : 'wide-only'}`} aria-label={strategy}>
      <h2>
        {strategy} <small>{descriptions[strategy].subtitle}</small>
      </h2>
      <Figures outcome={outcome} />
      {outcome.rounds.length > 1 && (
        <Switch
          name="Round"
          options={['1 · revoke', '2 · assign']}
          value={state.showsFirstRound ? 0 : 1}
          onChange={i => showRound(i === 0)}
        />
      )}
      <Rows topics={group().topics} rows={rows} unassigned={all.filter(chip => chip.to === null)} />
      <footer>
        <Why outcome={outcome} />
        <CopyButton label="Copy request" text={round && (() => JSON.stringify(round.request))} />
      </footer>
    </article>
  )
}

/** Describes a partition's button ("chip") after `round`. `to` is its owner or, while it is being revoked, its next owner. */
function chipOf(outcome: Outcome, round: Round | undefined, topic: string, partition: number) {
  const from = outcome.before.get(topic)?.[partition] ?? null
  const owner = (round ?? outcome).owners.get(topic)![partition] ?? null
  const to = owner ?? round?.withheld.get(topic)?.[partition] ?? null
  const isSelected = state.selected?.topic === topic && state.selected.partition === partition
  const onClick = () => update({ selected: isSelected ? undefined : { topic, partition } })
  const common = { key: `${outcome.strategy} ${topic}-${partition}`, topic, partition, to, isSelected, onClick }
  const chip = (status: Chip['status'], description: string) => ({ ...common, status, description })
  if (to === null) return chip('kept', 'unassigned')
  if (owner === null) return chip('waiting', `waits for ${from} to revoke it`)
  if (state.step === 0 || hasStayed(outcome, topic, partition, owner)) return chip('kept', 'stays')
  return chip('moved', from === null || from === to ? `assigned to ${to}` : `moved from ${from} to ${to}`)
}

const Figures = ({ outcome: { moved, stopped, minimum, owners } }: { outcome: Outcome }) => (
  <dl class="figures">
    <Figure name="moved" value={moved} isBad={moved > minimum} />
    <Figure name="stopped" value={stopped} isBad={stopped > minimum} />
    <Figure name="each has" value={formatRange([...countsOf(group(), owners).values()])} />
    <Figure name="idle" value={idleOf(group(), owners).length} />
    <Figure name="other rack" value={otherRackOf(group(), owners)} />
  </dl>
)

const Figure = ({ name, value, isBad }: { name: string; value: number | string | undefined; isBad?: boolean }) =>
  value === undefined ? null : (
    <div>
      <dt class="faint">{name}</dt>
      <dd class={isBad ? 'bad' : undefined}>{value}</dd>
    </div>
  )

function Why({ outcome: { strategy, rounds } }: { outcome: Outcome }) {
  const lines = rounds.flatMap(({ plan, generation }, i) => [
    ...(rounds.length > 1 ? [`Round ${i + 1}, generation ${generation}:`] : []),
    ...plan.reasons(),
  ])
  return (
    <details>
      <summary>Why</summary>
      <p>{descriptions[strategy].rule}</p>
      {isSticky(strategy) && <pre>{lines.join('\n\n') || 'Nothing moved.'}</pre>}
    </details>
  )
}
