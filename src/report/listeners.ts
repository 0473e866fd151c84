import { describeError } from '../support/errors'
import type { Reporter } from './reporter'

/** Calls `emit`. A listener's error is only logged, so that it cannot break a rebalance, a handler or a restart. */
export function guardListeners(reporter: Reporter, emit: () => void): void {
  try {
    emit()
  } catch (error) {
    reporter.warnOnce(
      'listener-failed',
      { error: describeError(error) },
      'A listener of a consumer event threw; the consumer goes on',
    )
  }
}
