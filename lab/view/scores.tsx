/** A table with bars that shows, for each strategy, how many partitions moved and how many paused up to the current step. */

import { type Strategy, strategies } from '../../src/tools/kafka-sticky'
import { sumOf } from '../../src/tools/scenario/simulate'
import { lastStep, simulation, state } from './state'

const isCooperative = (strategy: Strategy): boolean => strategy === 'cooperative-sticky'
/**
 * A partition pauses until all members have noticed the rebalance, which takes up to one heartbeat interval. That interval
 * defaults to 1 s with `cooperativeStickyAssignor()`, and to 3 s in kafkajs.
 */
const maxStopSeconds = (strategy: Strategy): number => (isCooperative(strategy) ? 1 : 3)

export function Scores() {
  const { step } = state
  const sumAt = (strategy: Strategy, at: number) => sumOf(simulation.outcomes.get(strategy)!.slice(0, at + 1))
  const secondsOf = (strategy: Strategy, stopped: number) => stopped * maxStopSeconds(strategy)
  // A full bar stands for the highest total at the scenario's last step, so that the scale does not change from step to step.
  const ends = strategies.map(strategy => ({ strategy, ...sumAt(strategy, lastStep()) }))
  const mostMoved = Math.max(1, ...ends.map(({ moved }) => moved))
  const mostSeconds = Math.max(1, ...ends.map(({ strategy, stopped }) => secondsOf(strategy, stopped)))
  return (
    <section class="scores card" aria-label="Scores">
      <table>
        <thead>
          <tr>
            <th scope="col">{step === lastStep() ? 'Total' : `After step ${step}`}</th>
            <th scope="col">Partitions that moved</th>
            <th scope="col">Partitions that stopped, and for how long</th>
          </tr>
        </thead>
        <tbody>
          {strategies.map(strategy => {
            const { moved, minimum, stopped } = sumAt(strategy, step)
            const needed = Math.min(moved, minimum)
            return (
              <tr key={strategy} class={isCooperative(strategy) ? 'best' : undefined}>
                <th scope="row">{strategy}</th>
                <td>
                  <div class="score">
                    <b>{moved}</b>
                    <small>{moved > needed && `${moved - needed} too many`}</small>
                    <Bar parts={{ needed, excess: moved - needed }} most={mostMoved} />
                  </div>
                </td>
                <td>
                  <div class="score">
                    <b>{stopped}</b>
                    <small>{stopped > 0 && `up to ${maxStopSeconds(strategy)} s each`}</small>
                    <Bar parts={{ stopped: secondsOf(strategy, stopped) }} most={mostSeconds} />
                  </div>
                </td>
              </tr>
            )
          })}
        </tbody>
      </table>
    </section>
  )
}

const Bar = ({ parts, most }: { parts: Record<string, number>; most: number }) => (
  <span class="bar" aria-hidden="true">
    {Object.entries(parts).map(([kind, count]) => (
      <i key={kind} class={kind} style={{ width: `${(100 * count) / most}%` }} />
    ))}
  </span>
)
