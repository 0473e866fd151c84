/**
 * Runs work that nobody awaits: a promise that is not kept, or the callback of a timer. The work starts at once. Left to
 * Node, an exception in it would end the service's process.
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

/** For the command line, whose process is the package's own. */
export const unguarded: InBackground = work => void work()
