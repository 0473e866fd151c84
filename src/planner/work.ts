/** A long computation. It yields regularly, so that its caller can return to the event loop. */
export type Work<Result> = Generator<undefined, Result, undefined>

/**
 * Calls `act` for each item and yields every eight items. Keep hot loops inside `act`: most plans run in a cold
 * process, and V8 optimises short functions much earlier than generators.
 */
export function* forEach<Item>(items: ArrayLike<Item>, act: (item: Item, i: number) => void): Work<void> {
  for (let i = 0; i < items.length; i++) {
    act(items[i]!, i)
    if (i % 8 === 7) yield
  }
}

/** Runs the work to its end synchronously. */
export function runAtOnce<Result>(work: Work<Result>): Result {
  for (;;) {
    const step = work.next()
    if (step.done) return step.value
  }
}

/** Milliseconds of work between two pauses. Timing never affects the result. */
const sliceMs = 10

/** Runs the work to its end, awaiting `pause` every `sliceMs`. */
export async function runInSlices<Result>(work: Work<Result>, pause: () => Promise<void>): Promise<Result> {
  let start = performance.now()
  for (;;) {
    const step = work.next()
    if (step.done) return step.value
    if (performance.now() - start < sliceMs) continue
    await pause()
    start = performance.now()
  }
}
