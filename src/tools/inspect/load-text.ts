import { cooperativeName } from '../../protocol'
import { cannotBeMeasured, needsMoreThanAWorker } from '../../report/falling-behind'
import { list } from '../../report/log-lines'
import { counted, rounded } from '../../report/wording'
import { maxOf } from '../../support/lists'
import { printable } from '../../support/printable'
import type { Load } from './load'
import type { GroupReport } from './report'

const concurrency =
  'First try a higher partitionsConsumedConcurrently in run(), up to one for each partition. That may be enough if your handlers mostly wait, as for a database.'
const startMeasuring =
  "Otherwise give all members cooperativeStickyAssignor({ weights: 'measured' }), which balances by handler time. That cannot help if your handlers leave their work to the background."
const weighByHand =
  'Replace the pod, or set fixed weights that are higher for the partitions whose records take longer.'
const measuring = (unmeasured: readonly string[]) =>
  unmeasured.length > 0
    ? `Only some members measure their load. Give weights: 'measured' to ${list(unmeasured)} too, and set no weights by hand.`
    : 'The group measures its weights by handler time, which says more than these rates, so set none by hand. A member that falls behind for five minutes starts a rebalance, and assignor.enforceRebalance() starts one now.'

export function loadLines(load: Load, group: GroupReport): string[] {
  const { seconds, members } = load
  const width = maxOf(
    members.map(({ memberId }) => printable(memberId).length),
    0,
  )
  const rows = members.map(({ memberId, perSecond, busiest }) => {
    const partitions = busiest.map(each => `${each.partition} ${rounded(each.perSecond)}`).join(', ')
    return `  ${printable(memberId).padEnd(width)}  ${`${rounded(perSecond)}`.padStart(7)}${partitions && `  busiest: ${partitions}`}`
  })
  return [
    `Records a second that arrived in ${seconds} s; the mean is ${rounded(load.meanPerSecond)}:`,
    ...rows,
    '',
    ...load.unmeasurable.map(
      memberId =>
        `${memberId} is behind, but its handlers were nearly idle at the last rebalance. Unless it is catching up or commits rarely, ${cannotBeMeasured}.`,
    ),
    ...adviceLines(load, group),
  ]
}

function adviceLines(load: Load, { protocol, isMeasured, unmeasured }: GroupReport): string[] {
  const { finding, members, advice, limit } = load
  // Neither more workers nor measuring helps handlers that are idle.
  const areIdle = load.unmeasurable.length > 0
  if (finding === 'grown')
    return [
      `No advice yet: a topic has new partitions (${list(load.added)}). Try again when the group and the producers have noticed them.`,
    ]
  if (finding === 'too-busy') return [`${needsMoreThanAWorker(load.tooBusy)}.`]
  if (finding === 'too-few')
    return [
      `The sample of ${counted(load.records, 'record')} is too small or too unsteady to tell. Raise --seconds, or try at a busier time.`,
    ]
  if (finding === 'measured') return [measuring(unmeasured)]
  if (finding === 'slow')
    return [
      ...load.slow.map(
        ({ memberId, lag }) =>
          `${memberId} is ${counted(lag, 'record')} behind at an ordinary rate. Unless it is catching up or commits rarely, its records or the pod are slow.`,
      ),
      ...load.slow.flatMap(({ only }) =>
        only
          ? `Nearly all of that is in ${only}. If it has a worker to itself, neither more workers nor an assignment helps: spread its keys.`
          : [],
      ),
      ...(areIdle ? [weighByHand] : [concurrency, isMeasured ? measuring(unmeasured) : startMeasuring]),
    ]
  const alone = limit && `${limit.partitions.join(' with ')} alone gets ${rounded(limit.perSecond)} records a second`
  const remedy = 'spread its keys over more partitions, or make the handler faster'
  if (!advice)
    return [
      alone
        ? `Weights would not help, because ${alone}: ${remedy}.`
        : 'Weights would gain little: less than a tenth of the heaviest member’s load.',
    ]
  const [before, after] = [members[0]!.perSecond, advice.heaviestPerSecond]
  const gain = `${Math.round(100 * (1 - after / before))}% off the heaviest member, from ${rounded(before)} to ${rounded(after)} records a second`
  const assignor = protocol === cooperativeName ? 'cooperativeStickyAssignor()' : 'stickyAssignor()'
  if (Object.keys(advice.weights).length === 0)
    return [
      `Balancing by number would take ${gain}, with ${counted(advice.moves, 'move')}.`,
      `The partitions are about equally busy, so use ${assignor} without weights.`,
    ]
  return [
    ...(areIdle ? [] : [concurrency]),
    `Weights would take ${gain}, with ${counted(advice.moves, 'move')}.`,
    ...(alone ? [`That is the limit, because ${alone}. To go lower, ${remedy}.`] : []),
    ...(advice.idleTopics.length > 0
      ? [`No record arrived in ${list(advice.idleTopics)}. Raise the weight of a topic that is busy at other times.`]
      : []),
    `Give ${assignor} this option on all members${areIdle ? ", in place of weights: 'measured'" : ''}:`,
    '',
    `  ${advice.option}`,
  ]
}
