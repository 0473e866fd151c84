import { counted } from '../../report/wording'
import type { Deploy } from './deploy'

const range = ({ min, max }: Deploy['sticky']['moved']) => (min === max ? `${min}` : `${min}-${max}`)

export function deployLines({ pods, partitions, maxSurge, maxUnavailable, strategy, ...deploy }: Deploy): string[] {
  const own = strategy === 'cooperative-sticky' ? `${strategy}, without handOver()` : strategy
  const ways = {
    [{ own: `as it runs now (${own})`, given: `with the strategy ${own}`, unknown: 'as it runs now' }[deploy.basis]]:
      deploy.now,
    'with stickyAssignor()': deploy.sticky,
    'with cooperativeStickyAssignor() and handOver()': deploy.handOver,
  }
  const rows: (readonly [moves: string, pauses: string, way: string])[] = [
    ['moves', 'pauses', ''],
    ...Object.entries(ways).map(([way, total]) =>
      total
        ? ([range(total.moved), range(total.stopped), way] as const)
        : (['?', '?', `${way}: there is no model of its strategy`] as const),
    ),
  ]
  const width = 2 + rows.reduce((most, [moves, pauses]) => Math.max(most, moves.length, pauses.length), 0)
  const size = `${counted(pods, 'pod')} with ${counted(partitions, 'partition')}`
  return [
    `A rolling deploy of ${size}, with maxSurge ${maxSurge} and maxUnavailable ${maxUnavailable}:`,
    ...rows.map(([moves, pauses, way]) => `${moves.padStart(width)}${pauses.padStart(width)}  ${way}`.trimEnd()),
    'Both count partitions. Expect the low end if new pods join within the rebalance that the stopped ones cause, and the',
    'high end if they start later. Pods that get ready one by one can cause more.',
    ...(deploy.hasStaticMembers ? ['A static member that returns within its session timeout moves nothing.'] : []),
  ]
}
