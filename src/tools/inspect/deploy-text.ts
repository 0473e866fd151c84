import { counted } from '../../report/wording'
import type { Deploy } from './deploy'

export function deployLines({ pods, partitions, maxSurge, maxUnavailable, strategy, ...deploy }: Deploy): string[] {
  const own = strategy === 'cooperative-sticky' ? `${strategy}, without handOver()` : strategy
  const ways = {
    [{ own: `as it runs now (${own})`, given: `with the strategy ${own}`, unknown: 'as it runs now' }[deploy.basis]]:
      deploy.now,
    'with stickyAssignor()': deploy.sticky,
    'with cooperativeStickyAssignor() and handOver()': deploy.handOver,
  }
  const row = (moved: unknown, stopped: unknown, way: string) =>
    `${`${moved}`.padStart(9)}${`${stopped}`.padStart(9)}  ${way}`
  const size = `${counted(pods, 'pod')} with ${counted(partitions, 'partition')}`
  return [
    `A rolling deploy of ${size}, with maxSurge ${maxSurge} and maxUnavailable ${maxUnavailable}:`,
    row('moves', 'pauses', '').trimEnd(),
    ...Object.entries(ways).map(([way, total]) =>
      total ? row(total.moved, total.stopped, way) : row('?', '?', `${way}: there is no model of its strategy`),
    ),
    'Both count partitions. Without hand-overs, they vary with the new member ids and the order of starts and stops.',
    ...(deploy.hasStaticMembers ? ['A static member that returns within its session timeout moves nothing.'] : []),
  ]
}
