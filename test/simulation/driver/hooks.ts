// Draws the partition callbacks and rebalance listeners of a random service: each by itself, with its own duration.
import type { Random } from '../runtime/random'
import type { CallbackDurations } from './callbacks'
import { rebalanceEvents } from './events'

/** Gives each name a duration with `probability`. A fifth of them take no time, and many over a fifth of `longestMs`. */
function some<Name extends string>(random: Random, names: readonly Name[], probability: number, longestMs: number) {
  const durations: Partial<Record<Name, number>> = {}
  for (const name of names.filter(() => random.chance(probability))) {
    const ms = random.chance(0.4) ? random.between(0.2, 1) * longestMs : random.logUniform(1, longestMs)
    durations[name] = random.chance(0.2) ? 0 : Math.round(ms)
  }
  return durations
}

export const someCallbacks = (random: Random, longestMs: number): CallbackDurations =>
  some(random, ['assigned', 'revoked', 'lost'], 0.5, longestMs)

export const someListeners = (random: Random, longestMs: number, probability = 0.35) =>
  some(random, rebalanceEvents, probability, longestMs)
