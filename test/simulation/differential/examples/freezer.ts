// Freezes a process at an `await` of the example: as it begins to wait, or just before it goes on.
import type { Random } from '../../runtime/random'
import { sleep } from '../helpers'
import type { Testbed } from '../testbed'
import type { ExampleProcess } from './process'

export class Freezer {
  /** When the last of the frozen processes goes on. */
  thawsAt = 0
  /** The places of the example's files, from `withAwaitHooks()`. */
  readonly places = new Set<string>()
  private readonly passedAt = new Map<string, number>()
  private readonly traps = new Map<string, number>()

  constructor(
    private readonly sim: Testbed,
    private readonly random: Random,
  ) {}

  get isWaiting(): boolean {
    return this.traps.size > 0
  }

  /** Freezes the next process that comes to a random place. Mostly that is one that was passed in the last seconds. */
  setTrap(ms: number): void {
    const { random, sim } = this
    const busy = [...this.passedAt].flatMap(([place, at]) => (at > sim.now - 3000 ? place : []))
    this.traps.set(random.pick(busy.length > 0 && random.chance(0.6) ? busy : [...this.places]), ms)
  }
  removeTraps(): void {
    this.traps.clear()
  }

  freeze({ process }: ExampleProcess, ms: number, where = ''): void {
    this.sim.log(`${process.name} freezes for ${Math.round(ms)} ms ${where}`)
    process.freeze(ms)
    this.thawsAt = Math.max(this.thawsAt, process.freeAt)
  }

  atAwait(process: ExampleProcess, place: string, value: unknown): unknown {
    this.passedAt.set(place, this.sim.now)
    const ms = this.traps.get(place)
    if (ms === undefined) return value
    this.traps.delete(place)
    // A frozen process still runs the microtasks of its present event, so the example has to wait for a timer.
    const freeze = (when: string) => {
      this.freeze(process, ms, `${when} await ${place}`)
      return sleep(1)
    }
    const settled = Promise.resolve(value)
    if (this.random.chance(0.5)) return settled.finally(() => freeze('after'))
    const thawed = freeze('at')
    return settled.finally(() => thawed)
  }
}
