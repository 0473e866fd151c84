/** Milliseconds of the monotonic clock, which all processes of a machine share. */
export const now = (): number => Number(process.hrtime.bigint() / 1000n) / 1000

export const sleep = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms))

let prefix = ''

/** Makes `say` print the name of the test file, since several files run at once. */
export function sayAs(name: string): void {
  prefix = `${name}: `
}

/** Prints a line straight to the terminal; jest's console would turn each line into five. */
export function say(text: string): void {
  process.stderr.write(`    ${prefix}${text}\n`)
}

/** Thrown by the probe of `until` if the condition can no longer come true. */
export class Unrecoverable extends Error {}

/**
 * Polls `probe` until it returns something other than undefined or false, and returns that. An exception counts as
 * "not yet". The timeout is generous and asserts nothing about speed; `explain` adds details to its error.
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
    await sleep(everyMs)
  }
}

export const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`
