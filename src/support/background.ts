/**
 * Runs work that nobody awaits, such as an async call or the callback of a timer, and catches its exceptions. Node
 * would otherwise end the application's process on such an exception. The work starts at once.
 */
export type InBackground = (work: () => unknown) => void

/** Creates a consumer's `InBackground`, which passes whatever the work throws or rejects with to `onException`. */
export const guardedBy =
  (onException: (error: unknown) => void): InBackground =>
  work => {
    try {
      const result = work() as Partial<Promise<unknown>> | undefined
      result?.catch?.(onException)
    } catch (error) {
      onException(error)
    }
  }

/** An `InBackground` that catches nothing. The command-line tool uses it, and handles uncaught exceptions itself. */
export const unguarded: InBackground = work => void work()
