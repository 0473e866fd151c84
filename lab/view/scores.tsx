/** A bar table that shows, for each strategy, how many partitions moved and how many paused in the whole scenario. */

import { counted, rounded } from '../../src/report/wording'
import { groupBy } from '../../src/support/lists'
import { partitionsOf } from '../../src/tools/scenario/scenario'
import type { Cause } from '../model/causes'
import type { Loads } from '../model/loads'
import { compare } from '../model/scores'
import type { Outcome, Shortfall } from '../model/simulate'
import { enumerate } from '../model/wording'
import { runs, state } from './state'

/** kafkajs' default `sessionTimeout`, in seconds. The partitions of a crashed consumer wait that long for a rebalance. */
const sessionTimeout = 30

/** How a figure can be below the least possible: a word beside the figure, and a sentence below the table. */
const shortfalls: Record<Shortfall, { word: string; why: string }> = {
  unread: { word: 'some unread', why: 'some partitions go to consumers that do not subscribe to them, or to none' },
  options: { word: 'ignores options', why: 'the group’s coPartitioned is ignored' },
  uneven: { word: 'but uneven', why: 'some consumers end up with more partitions than they need to have' },
  racks: { word: 'but off rack', why: 'more partitions than necessary end up in a rack without a replica' },
  unfinished: { word: 'unfinished', why: 'a deploy is cut short while pods still wait to hand over or to take over' },
}

/** Why the package moves more: a mark beside the figure, if the moves can be counted, and the end of a sentence. */
const causes: Record<Cause, { mark?: string; why: string }> = {
  load: { why: 'to balance the loads. The other strategies ignore the weights' },
  earlierLoad: { why: 'to lower the heaviest load in an earlier step. At the end, it is no lower' },
  lighter: { why: 'to even out the lighter consumers. The heaviest load is no lower for it' },
  spread: { why: 'to spread each topic over the consumers. The heaviest load is no lower for it' },
  search: { why: 'and the loads are no better for it. A plan by weights does not always have the fewest moves' },
  together: { why: 'to keep the coPartitioned topics together' },
  balance: { why: 'to give the consumers equal numbers of partitions' },
  topics: {
    mark: 'for even topics',
    why: 'to spread each topic evenly over the consumers. The option evenTopics: false saves them',
  },
  racks: { mark: 'for racks', why: 'to bring partitions to a consumer whose rack has a replica' },
  earlier: {
    mark: 'for earlier choices',
    why: 'as a result of earlier choices. A step can have several equally good plans, and no strategy knows which consumers come and go next',
  },
}

/** Why sticky and cooperative-sticky, which have the same goals, can move different numbers of partitions. */
const partings = {
  byWeight:
    'With weights, cooperative-sticky searches on until it has a plan that its second round will keep, so the two can arrive at different assignments.',
  byCount:
    'They start this step from different assignments, because an earlier second round of cooperative-sticky chose another of several equally good plans.',
}

export function Scores() {
  const { options } = state.scenario.start
  const { yardstick, rows, best, furtherMoves, parting } = compare(runs, options)
  const mostMoved = Math.max(1, ...rows.map(({ moved }) => moved))
  const mostStopped = Math.max(1, ...rows.map(({ stopped }) => stopped))
  const hasCrash = state.scenario.steps.flat().some(action => action.do === 'crash')
  const noticedAfter = hasCrash ? sessionTimeout : 0
  return (
    <section class="scores card" aria-label="Scores">
      <table>
        <thead>
          <tr>
            <th scope="col">All steps together</th>
            <th scope="col">
              Partitions that moved{' '}
              {yardstick && `(${yardstick.isLeast ? 'least possible' : 'fewest here'}: ${yardstick.moves})`}
            </th>
            <th scope="col">Partitions that stopped {hasCrash && `(${sessionTimeout} s to notice a crash)`}</th>
            {options?.weights ? (
              <th scope="col">Heaviest load at the end</th>
            ) : (
              <th scope="col" class="wide-only">
                Most on one consumer
              </th>
            )}
          </tr>
        </thead>
        <tbody>
          {rows.map(({ setup, refusal, outcomes, moved, stopped, peak, shortfall, excess, loads }) => (
            <tr key={setup.name} class={setup === best ? 'best' : undefined}>
              <th scope="row">
                {setup.name} <small class="wide-only">{setup.subtitle}</small>
              </th>
              {refusal ? (
                <td class="faint" colSpan={3}>
                  {refusal}
                </td>
              ) : (
                <>
                  <Score total={moved} least={yardstick?.moves} most={mostMoved}>
                    {shortfall
                      ? shortfalls[shortfall].word
                      : excess
                          .map(([cause, moves]) => `${moves} ${cause === 'waste' ? 'too many' : causes[cause].mark}`)
                          .join(', ')}
                  </Score>
                  <Score total={stopped} least={yardstick?.moves} most={mostStopped}>
                    {stopped > 0 &&
                      (outcomes.some(dropsPartitions)
                        ? 'until assigned'
                        : `for up to ${noticedAfter + (setup.strategy === 'cooperative-sticky' ? 1 : 3)} s`)}
                  </Score>
                  {options?.weights ? (
                    <td class="load">{loads ? <Load {...loads} /> : <Unread />}</td>
                  ) : (
                    <td class="wide-only">{peak === undefined ? <Unread /> : <b>{peak}</b>}</td>
                  )}
                </>
              )}
            </tr>
          ))}
        </tbody>
      </table>
      {Object.entries(shortfalls).map(([kind, { why }]) => {
        const names = enumerate(rows.flatMap(({ setup, shortfall }) => (shortfall === kind ? setup.name : [])))
        return (
          names && (
            <p key={kind} class="faint">
              {kind === 'unread'
                ? `With ${names}, ${why}. Nobody reads them.`
                : `${yardstickText} With ${names}, fewer partitions move because ${why}.`}
            </p>
          )
        )
      })}
      {[...groupBy(furtherMoves, ({ cause, rivals }) => `${cause} ${rivals}`)].map(([key, all]) => {
        const { cause, rivals } = all[0]!
        const more =
          rivals.length > 0 ? `more partitions move than with ${enumerate(rivals)},` : 'further moves are made'
        return (
          <p key={key} class="faint">
            With {enumerate(all.map(({ name }) => name))}, {more} {causes[cause].why}.
          </p>
        )
      })}
      {parting && (
        <p class="faint">
          In step {parting.step}, sticky moves {counted(parting.eager, 'partition')} and cooperative-sticky{' '}
          {parting.cooperative}. {options?.weights ? partings.byWeight : partings.byCount}
        </p>
      )}
    </section>
  )
}

const yardstickText = 'The least possible is what it takes to complete each change with the best assignment.'

/** Whether a partition that still exists loses its owner, and gets no other. */
const dropsPartitions = ({ service, before, owners }: Outcome) =>
  partitionsOf(service.topics).some(({ name }) => before.has(name) && !owners.has(name))

type ScoreProps = Record<'total' | 'most', number> & { least: number | undefined; children: string | false }

const Score = ({ total, least = total, most, children }: ScoreProps) => (
  <td class="with-bar">
    <div class="score">
      <b>{total}</b>
      <small>{children}</small>
      <span class="bar" style={{ width: `${(100 * total) / most}%`, '--least': `${(100 * least) / (total || 1)}%` }} />
    </div>
  </td>
)

const Load = ({ heaviest, mean }: Loads) => (
  <>
    <b>{rounded(heaviest)}</b> {mean > 0 && <small>{(heaviest / mean).toFixed(1)} × mean</small>}
  </>
)

const Unread = () => (
  <>
    <b>–</b> <small>{shortfalls.unread.word}</small>
  </>
)
