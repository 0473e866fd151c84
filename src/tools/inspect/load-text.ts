import { cooperativeName } from '../../protocol'
import { list } from '../../report/log-lines'
import { counted } from '../../report/wording'
import { maxOf } from '../../support/lists'
import { printable } from '../../support/printable'
import type { Load } from './load'
import type { GroupReport } from './report'

/** Rounds a rate or a weight to three digits, but keeps all digits before the point. */
export const short = (figure: number) => (figure >= 100 ? Math.round(figure) : Number(figure.toPrecision(3)))

export function loadLines(load: Load, { protocol }: GroupReport): string[] {
  const { seconds, members, advice, limit } = load
  const width = maxOf(
    members.map(({ memberId }) => printable(memberId).length),
    0,
  )
  const rows = members.map(({ memberId, perSecond, busiest }) => {
    const partitions = busiest.map(each => `${each.partition} ${short(each.perSecond)}`).join(', ')
    return `  ${printable(memberId).padEnd(width)}  ${`${short(perSecond)}`.padStart(7)}${partitions && `  busiest: ${partitions}`}`
  })
  const alone = limit && `${limit.partitions.join(' with ')} alone gets ${short(limit.perSecond)} records a second`
  const remedy = 'spread its keys over more partitions, or make the handler faster'
  const lines = [
    `Records a second that arrived in ${seconds} s; the mean is ${short(load.meanPerSecond)}:`,
    ...rows,
    '',
  ]
  if (load.finding === 'too-few')
    return [
      ...lines,
      `The sample of ${counted(load.records, 'record')} is too small or too unsteady to tell. Raise --seconds, or try at a busier time.`,
    ]
  if (!advice)
    return [
      ...lines,
      alone
        ? `Weights would not help, because ${alone}: ${remedy}.`
        : 'Weights would gain little: less than a tenth of the heaviest member’s load.',
    ]
  const [before, after] = [members[0]!.perSecond, advice.heaviestPerSecond]
  const gain = `${Math.round(100 * (1 - after / before))}% off the heaviest member, from ${short(before)} to ${short(after)} records a second`
  const assignor = protocol === cooperativeName ? 'cooperativeStickyAssignor()' : 'stickyAssignor()'
  if (Object.keys(advice.weights).length === 0)
    return [
      ...lines,
      `Balancing by number would take ${gain}, with ${counted(advice.moves, 'move')}.`,
      `The partitions are about equally busy, so use ${assignor} without weights.`,
    ]
  return [
    ...lines,
    `Weights would take ${gain}, with ${counted(advice.moves, 'move')}.`,
    ...(alone ? [`That is the limit, because ${alone}. To go lower, ${remedy}.`] : []),
    ...(advice.idleTopics.length > 0
      ? [
          `No record arrived in ${list(advice.idleTopics)}. Raise the weight of a topic that is busy at other times, or one member can get most of it.`,
        ]
      : []),
    `Give ${assignor} this option on all members:`,
    '',
    `  ${advice.option}`,
  ]
}
