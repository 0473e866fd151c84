import { typeOf } from '../cluster/failures'
import type { Reporter } from '../report/reporter'

/**
 * Kafka fails a round with UNKNOWN if it cannot store the group. Logs that, and returns true, if `error` is that one.
 * `failures` counts the rounds that have failed in a row.
 */
export function logIfTooLarge(error: unknown, failures: number, reporter: Pick<Reporter, 'error'>): boolean {
  if (typeOf(error) !== 'UNKNOWN') return false
  reporter.error(
    'group-too-large',
    { failures },
    'The coordinator cannot store the group. Its record is probably larger than max.message.bytes of the topic __consumer_offsets: raise that',
  )
  return true
}
