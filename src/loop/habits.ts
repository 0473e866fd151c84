/** How the service has been seen to behave. A restart after a CRASH runs the same code, so this outlasts the run. */
export class Habits {
  /** The topics whose records `eachBatch` has resolved out of order (see `ResolvedRecords`). */
  readonly poolTopics = new Set<string>()
  /** True once a GROUP_JOIN listener has called `resume()` (see `LastingPauses`). */
  resumesAtJoin = false
}
