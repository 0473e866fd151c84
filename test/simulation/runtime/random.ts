/** Hashes two numbers into one unsigned 32-bit integer, for example to derive independent seeds from one seed. */
export function mix(a: number, b: number) {
  let h = (Math.imul(a | 0, 0x9e3779b1) ^ (b | 0) ^ Math.imul((b / 2 ** 32) | 0, 0x85ebca6b)) | 0
  h = Math.imul(h ^ (h >>> 16), 0x21f0aaad)
  h = Math.imul(h ^ (h >>> 15), 0x735a2d97)
  return (h ^ (h >>> 15)) >>> 0
}

/** Returns a seeded replacement for Math.random, which yields numbers in [0, 1). The algorithm is mulberry32. */
export function rng(seed: number) {
  let state = seed | 0
  return () => {
    state = (state + 0x6d2b79f5) | 0
    let t = Math.imul(state ^ (state >>> 15), 1 | state)
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t
    return ((t ^ (t >>> 14)) >>> 0) / 2 ** 32
  }
}

/** Returns functions that draw random values from `seed`. `int(a, b)` can return both `a` and `b`. */
export function createRandom(seed: number) {
  const next = rng(seed)
  const between = (a: number, b: number) => a + next() * (b - a)
  return {
    next,
    between,
    int: (a: number, b: number) => Math.floor(between(a, b + 1)),
    /** A number from `a` to `b` with a uniform logarithm: for 1 to 100, half of the results are below 10. */
    logUniform: (a: number, b: number) => Math.exp(between(Math.log(a), Math.log(b))),
    chance: (p: number) => next() < p,
    pick: <T>(list: readonly T[]) => list[Math.floor(next() * list.length)]!,
  }
}

export type Random = ReturnType<typeof createRandom>
