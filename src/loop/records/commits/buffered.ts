import type { Habits } from '../../group/group'
import type { PartitionState } from '../partition-state'
import { min, noOffset } from './committed-offset'

/**
 * Called for a partition that is gone, whose handler calls have ended up to `endedTo`. If their records are not
 * committed, the service may have them in a buffer that outlasts its calls (see `RefusedOffsets`).
 */
export function noteBuffered({ buffered }: Habits, state: PartitionState, endedTo: bigint | null): void {
  const { offsetOrInitial, deliveredTo } = state.committed
  if (deliveredTo === null || min(endedTo ?? deliveredTo, deliveredTo) <= (offsetOrInitial ?? noOffset)) return
  const earlier = buffered.get(state.name) ?? { end: 0, index: state.index, isTwice: false }
  const isTwice = earlier.isTwice || earlier.index !== state.index
  buffered.set(state.name, { end: Math.max(Number(deliveredTo), earlier.end), index: state.index, isTwice })
}
