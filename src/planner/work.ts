/** A long computation, written as a generator that yields regularly, so that its caller can let the event loop run. */
export type Work<Result> = Generator<undefined, Result, undefined>

/**
 * Calls `act` for each item, and yields after every eighth. Put hot loops inside `act`, not in a generator: V8
 * optimises short functions much sooner than generators, and most plans are computed before the planner has warmed up.
 */
export function* forEach<Item>(items: ArrayLike<Item>, act: (item: Item, i: number) => void): Work<void> {
  for (let i = 0; i < items.length; i++) {
    act(items[i]!, i)
    if (i % 8 === 7) yield
  }
}

export function runAtOnce<Result>(work: Work<Result>): Result {
  for (;;) {
    const step = work.next()
    if (step.done) return step.value
  }
}

const sliceMs = 10

/** Runs the work to its end, and awaits `pause` after every `sliceMs` milliseconds of computing. */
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
