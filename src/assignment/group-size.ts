import { typeOf } from '../cluster/failures'
import type { Reporter } from '../report/reporter'

/** Only the coordinator knows its limit for the group's state. It fails a round with UNKNOWN if that is exceeded. */
export const isGroupTooLarge = (error: unknown): boolean => typeOf(error) === 'UNKNOWN'

/** Returns whether it has logged. `failures` counts the rounds that have failed in a row. */
export function logIfTooLarge(error: unknown, failures: number, reporter: Pick<Reporter, 'error'>): boolean {
  if (!isGroupTooLarge(error)) return false
  reporter.error(
    'group-too-large',
    { failures },
    'The coordinator cannot store the group. Its record is probably larger than max.message.bytes of the topic __consumer_offsets: raise that',
  )
  return true
}
