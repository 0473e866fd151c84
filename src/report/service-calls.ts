import { describeError } from '../support/errors'
import { within } from '../support/timing'

/** If the user's `onRebalance` callback has not finished after this time, a `callback-failed` error is logged. */
export const onRebalanceMs = 30_000

interface Failures {
  callbackFailed(callback: string, what: string, isCounted?: boolean): void
  callbackSlow(callback: string, ms: number): void
}

/** Calls one of the service's callbacks, and reports an error or a timeout. Resolves after `timeoutMs` at the latest. */
export async function callService(reporter: Failures, name: string, callback: () => unknown, timeoutMs: number) {
  let isCounted = false
  // The error is caught inside `run`, so that it is logged even if the callback rejects after the timeout.
  const run = async () => {
    try {
      await callback()
    } catch (error) {
      reporter.callbackFailed(name, `threw ${describeError(error)}`, isCounted)
    }
    return true
  }
  if (await within(run(), timeoutMs)) return
  isCounted = true
  if (name === 'onPartitionsAssigned') reporter.callbackSlow(name, timeoutMs)
  else reporter.callbackFailed(name, `did not finish within ${timeoutMs} ms; the group continues`)
}
