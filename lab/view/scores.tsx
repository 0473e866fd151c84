/** A bar table that shows, for each strategy, how many partitions moved and how many paused in the whole scenario. */

import { partitionsOf } from '../../src/tools/scenario/scenario'
import { type Outcome, type Shortfall, totalOf } from '../model/simulate'
import { enumerate } from '../model/wording'
import { runs, state } from './state'

/** kafkajs' default `sessionTimeout`, in seconds. The partitions of a crashed consumer wait that long for a rebalance. */
const sessionTimeout = 30

/** How a figure can be below the least possible: a word beside the figure, and a sentence below the table. */
const shortfalls: Record<Shortfall, { word: string; why: string }> = {
  unread: { word: 'some unread', why: 'some partitions go to consumers that do not subscribe to them, or to none' },
  options: { word: 'ignores options', why: 'the group’s weights and coPartitioned are ignored' },
  uneven: { word: 'but uneven', why: 'some consumers end up with more partitions than they need to have' },
  racks: { word: 'but off rack', why: 'more partitions than necessary end up in a rack without a replica' },
  unfinished: { word: 'unfinished', why: 'a deploy is cut short while pods still wait to hand over or to take over' },
}

export function Scores() {
  const rows = runs.map(run => {
    const total = totalOf(run.outcomes)
    const matters = total.moved < total.least || run.shortfall === 'unread'
    return { ...run, ...total, shortfall: matters ? run.shortfall : undefined }
  })
  // Of equals, the last is marked. A strategy that saves moves by achieving less does not compete.
  const best = rows
    .filter(({ refusal, shortfall }) => !refusal && !shortfall)
    .sort((a, b) => b.stopped - a.stopped || b.moved - a.moved)
    .at(-1)
  const mostMoved = Math.max(1, ...rows.map(({ moved }) => moved))
  const mostStopped = Math.max(1, ...rows.map(({ stopped }) => stopped))
  // Each strategy starts a step from its own last assignment, so their minima can differ.
  const minima = new Set(rows.flatMap(({ refusal, least }) => (refusal ? [] : least)))
  const yardstick =
    minima.size === 1
      ? `least possible: ${[...minima]}`
      : '“too many”: above the least possible from that strategy’s own previous assignments'
  const evenNames = enumerate(
    rows.flatMap(({ setup, moved, least, evening }) => (moved > least && evening > 0 ? setup.name : [])),
  )
  const hasCrash = state.scenario.steps.flat().some(action => action.do === 'crash')
  const noticedAfter = hasCrash ? sessionTimeout : 0
  return (
    <section class="scores card" aria-label="Scores">
      <table>
        <thead>
          <tr>
            <th scope="col">All steps together</th>
            <th scope="col">Partitions that moved ({yardstick})</th>
            <th scope="col">Partitions that stopped {hasCrash && `(${sessionTimeout} s to notice a crash)`}</th>
            <th scope="col" class="wide-only">
              Most on one consumer
            </th>
          </tr>
        </thead>
        <tbody>
          {rows.map(({ setup, refusal, outcomes, moved, least, evening, stopped, peak, shortfall }) => (
            <tr key={setup.name} class={setup === best?.setup ? 'best' : undefined}>
              <th scope="row">
                {setup.name} <small class="wide-only">{setup.subtitle}</small>
              </th>
              {refusal ? (
                <td class="faint" colSpan={3}>
                  {refusal}
                </td>
              ) : (
                <>
                  <Score total={moved} least={least} most={mostMoved}>
                    {shortfall ? shortfalls[shortfall].word : excessText(moved - least, evening)}
                  </Score>
                  <Score total={stopped} least={least} most={mostStopped}>
                    {stopped > 0 &&
                      (outcomes.some(dropsPartitions)
                        ? 'until assigned'
                        : `for up to ${noticedAfter + (setup.strategy === 'cooperative-sticky' ? 1 : 3)} s`)}
                  </Score>
                  <td class="wide-only">
                    <b>{peak}</b>
                  </td>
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
      {evenNames && (
        <p class="faint">
          With {evenNames}, further moves spread each topic evenly over the consumers. The option evenTopics: false
          saves them.
        </p>
      )}
    </section>
  )
}

const yardstickText = 'The least possible is what it takes to complete each change with the best assignment.'

const excessText = (excess: number, evening: number) =>
  excess > evening ? `${excess - evening} too many` : excess > 0 && `${excess} for even topics`

/** Whether a partition that still exists loses its owner, and gets no other. */
const dropsPartitions = ({ service, before, owners }: Outcome) =>
  partitionsOf(service.topics).some(({ name }) => before.has(name) && !owners.has(name))

type ScoreProps = Record<'total' | 'least' | 'most', number> & { children: string | false }

const Score = ({ total, least, most, children }: ScoreProps) => (
  <td class="with-bar">
    <div class="score">
      <b>{total}</b>
      <small>{children}</small>
      <span class="bar" style={{ width: `${(100 * total) / most}%`, '--least': `${(100 * least) / (total || 1)}%` }} />
    </div>
  </td>
)
