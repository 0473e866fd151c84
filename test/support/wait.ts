/** The time in ms on the machine's monotonic clock. Node's processes share it, so their timestamps can be compared. */
export const now = (): number => Number(process.hrtime.bigint() / 1000n) / 1000

export const sleep = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms))

let prefix = ''

/** Makes `say` start each line with `name`, the test file's name, because several test files print at once. */
export function sayAs(name: string): void {
  prefix = `${name}: `
}

/** Prints a progress line to stderr. It avoids console.log, to which jest adds several lines about the caller. */
export function say(text: string): void {
  process.stderr.write(`    ${prefix}${text}\n`)
}

/** How often a long step says that it is still running. */
export const progressMs = 20_000

/** Waits for `work`, and meanwhile says every `progressMs` for how long `what` has been running. */
export function withProgress<T>(what: string, work: Promise<T>): Promise<T> {
  const start = now()
  const timer = setInterval(() => say(`${what}: still running after ${seconds(now() - start)}`), progressMs)
  return work.finally(() => clearInterval(timer))
}

/** Throw this from the `probe` of `until` to end the wait at once, when the condition can no longer come true. */
export class Unrecoverable extends Error {}

/**
 * Polls `probe` until it returns anything but undefined or false, and returns that. Only an `Unrecoverable` error ends
 * the polling early. A timeout throws an error with `what` and `explain()`. The default is long, for slow machines.
 */
export async function until<T>(
  what: string,
  probe: () => T | undefined | false | Promise<T | undefined | false>,
  { timeoutMs = 180_000, everyMs = 50, explain = (): string => '' } = {},
): Promise<T> {
  const start = now()
  for (;;) {
    let problem: unknown = ''
    try {
      const value = await probe()
      if (value !== undefined && value !== false) return value
    } catch (error) {
      problem = error
    }
    if (problem instanceof Unrecoverable || now() - start > timeoutMs)
      throw new Error(`Expected ${what}, but gave up after ${seconds(now() - start)}. ${problem}\n${explain()}`)
    // A long wait polls less often, because most probes cost this process and a broker CPU time.
    await sleep(Math.max(everyMs, Math.min(250, (now() - start) / 10)))
  }
}

export const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`
