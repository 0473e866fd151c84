/** Draws a board for each strategy: a card showing which consumer has which partitions, and which ones just moved. */

import { isSticky } from '../../src/planner'
import { reasonsOf } from '../model/reasons'
import { countsOf, hasUnread, loadsAfter, type Outcome, type Run, shareOf } from '../model/simulate'
import { rangeText } from '../model/wording'
import { CopyButton, Switch } from './controls'
import { Rows } from './rows'
import { runs, service, showRound, state, update } from './state'

/** If no consumer has more than this many partitions, they are drawn beside the consumer's name instead of below it. */
const BESIDE_NAME = 4
/** If any consumer has more partitions than this, all are drawn without their ids, to fit the screen. */
const WITH_NUMBERS = 8

export function Boards() {
  const boards = runs.filter(({ refusal }) => !refusal)
  const outcomes = boards.map(run => run.outcomes[state.step]!)
  const front = Math.min(state.frontBoard ?? boards.length, boards.length - 1)
  // All boards share one CSS grid, so that a consumer's row is at the same height on every board. The grid has a row
  // for each consumer, and one more for unassigned partitions.
  const rows = Math.max(...outcomes.map(outcome => (outcome.rounds[0] ?? outcome).members.length)) + 1
  const most = Math.max(0, ...runs.flatMap(run => run.outcomes.flatMap(countsOf)))
  // A load takes the room beside the name.
  const size = most <= BESIDE_NAME && !service().options?.weights ? 'compact' : most > WITH_NUMBERS ? 'dense' : ''
  const names = boards.map(({ setup }) => setup.name)
  return (
    <section aria-label="Boards">
      <Switch name="Strategy" options={names} value={front} onChange={frontBoard => update({ frontBoard })} />
      <div class={`boards ${size}`} style={`--rows:${rows}`}>
        {boards.map((run, i) => (
          <Board key={run.setup.name} run={run} isFront={i === front} />
        ))}
      </div>
    </section>
  )
}

function Board({ run, isFront }: { run: Run; isFront: boolean }) {
  const { setup } = run
  const outcome = run.outcomes[state.step]!
  const round = outcome.rounds.at(state.showsFirstRound ? 0 : -1)
  const picture = (state.showsFirstRound && round) || outcome
  const reasons = reasonsOf(state.scenario, run, state.step)
  // The second round may give a revoked partition to another consumer than the first had in mind.
  const next = new Map([...picture.coming].map(([name, id]) => [name, outcome.owners.get(name) ?? id]))
  const before = new Map([...outcome.before, ...[...outcome.owners].filter(([name]) => outcome.firstOwned.has(name))])
  const loads = loadsAfter(outcome, picture)
  const rows = picture.members.map(({ memberId: id, rackId, topics, leaving, waiting }) => {
    const [owned, coming] = [shareOf(id, picture.owners), shareOf(id, next)]
    const ifComing = setup.handsOver ? 'warms up' : 'waits'
    const ifNone = coming.size > 0 ? ifComing : waiting ? 'waits' : topics.length > 0 ? 'idle' : 'no topic'
    const summary = leaving ? `leaves · ${owned.size}` : owned.size || ifNone
    // The other strategies do not look at weights, so weights explain nothing there.
    const remark = isSticky(setup.strategy) && coming.size === 0 ? loads?.whySingle(id) : undefined
    return { id, name: rackId ? `${id} (${rackId})` : id, summary, remark, owned, coming }
  })
  return (
    <article class={`board card ${isFront ? '' : 'wide-only'}`} aria-label={setup.name}>
      <h2>
        {setup.name} <small>{setup.subtitle}</small>
      </h2>
      <Figures outcome={outcome} />
      {outcome.rounds.length > 1 && (
        <Switch
          name="Round"
          options={[setup.handsOver ? '1 · warm up' : '1 · revoke', '2 · assign']}
          value={state.showsFirstRound ? 0 : 1}
          onChange={i => showRound(i === 0)}
        />
      )}
      <Rows board={setup.name} topics={service().topics} rows={rows} before={before} reasons={reasons} loads={loads} />
      <footer>
        <details>
          <summary>Why</summary>
          <p>{setup.rule}</p>
          {reasons.size > 0 && <pre>{[...reasons.values()].join('\n\n')}</pre>}
        </details>
        <CopyButton label="Copy request" text={round && (() => JSON.stringify(round.request))} />
      </footer>
    </article>
  )
}

function Figures({ outcome }: { outcome: Outcome }) {
  const loads = loadsAfter(outcome)
  const hasRacks = outcome.members.some(({ rackId }) => rackId)
  const figures = {
    moved: outcome.moved,
    stopped: outcome.stopped,
    ...(loads
      ? { load: hasUnread(outcome) ? '–' : rangeText(loads.all) }
      : { 'each has': rangeText(countsOf(outcome)) }),
    ...(hasRacks && { 'other rack': outcome.rounds.at(-1)?.plan.report.rackMismatches ?? '–' }),
  }
  return (
    <dl class="figures">
      {Object.entries(figures).map(([name, value]) => (
        <div key={name}>
          <dt class="faint">{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  )
}
