/** A bar table that shows, for each strategy, how many partitions moved and how many paused in the whole scenario. */

import { totalOf } from '../model/simulate'
import { runs, state } from './state'

/** kafkajs' default `sessionTimeout`, in seconds. The partitions of a crashed consumer wait that long for a rebalance. */
const sessionTimeout = 30

export function Scores() {
  const rows = runs.map(run => ({ ...run, ...totalOf(run.outcomes) }))
  const mostMoved = Math.max(1, ...rows.map(({ moved }) => moved))
  const mostStopped = Math.max(1, ...rows.map(({ stopped }) => stopped))
  // Each strategy starts a step from its own last assignment, so their minima can differ.
  const minima = new Set(rows.flatMap(({ refusal, least }) => (refusal ? [] : least)))
  const yardstick =
    minima.size === 1
      ? `least possible: ${[...minima]}`
      : '“too many”: above the least possible from that strategy’s own previous assignments'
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
          {rows.map(({ setup, refusal, moved, least, stopped, peak }, i) => (
            <tr key={setup.name} class={i === rows.length - 1 ? 'best' : undefined}>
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
                    {moved > least && `${moved - least} too many`}
                  </Score>
                  <Score total={stopped} least={least} most={mostStopped}>
                    {stopped > 0 && `for up to ${noticedAfter + (setup.strategy === 'cooperative-sticky' ? 1 : 3)} s`}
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
    </section>
  )
}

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
