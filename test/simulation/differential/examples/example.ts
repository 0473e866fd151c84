// What the lives have to know of an example.
import type { Random } from '../../runtime/random'
import type { Setup, Testbed } from '../testbed'
import type { Downstream } from './downstream'
import type { Input } from './input'
import type { Surroundings } from './process'

/** What each promise allows. Nothing may ever be lost, and no result may be false. */
export const promises = {
  'loses nothing': { repeats: 'always' },
  'loses nothing, and repeats nothing in a deploy': { repeats: 'after a fault' },
  'counts each record once': { repeats: 'never' },
  'writes each output once': { repeats: 'never' },
} as const

export interface Life {
  readonly sim: Testbed
  readonly random: Random
  readonly input: Input
  readonly downstream: Downstream
  /** Whether the life has only starts and stops, and a downstream that is at most slow. */
  readonly isFaultless: boolean
}

/** The stand-ins of one life, which tell `downstream` what arrives. */
export interface StandIns extends Partial<Pick<Surroundings, 'modules' | 'print' | 'producer'>> {
  /** For an example that saves when it stops: tells `downstream` what it has saved. */
  afterLastStop?(): void
}

export interface Example {
  readonly promise: keyof typeof promises
  /**
   * What it does with the topic `payments`. It reads it `always`, or as `pairs` with the orders. Otherwise some lives add
   * it to the subscription: for the example's handler if that takes `any` topic, and else for `another handler`.
   */
  readonly payments: 'always' | 'pairs' | 'any' | 'another handler'
  /** Whether it writes nothing for an invalid order. */
  readonly skipsInvalidOrders?: boolean
  /** Changes the text of its files. */
  edit?(text: string, file: string): string
  /** Excuses the bugs of that loop. If it is stopped while it joins, it can also crash, or outlast the grace period. */
  readonly runsKafkaJSLoop?: boolean
  /** The checker judges every life too. These are its rules that do not hold for the example, each with the reason. */
  readonly breaks?: Setup['breaks']
  standIns(life: Life): StandIns
}
