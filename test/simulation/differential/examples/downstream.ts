// What an example writes to in a life: a database, an API or a topic. It outlives the processes, and notes what it gets.
import type { Random } from '../../runtime/random'
import { sleep } from '../helpers'
import type { Testbed } from '../testbed'

export class Downstream {
  /** By the id of an order: how often it has arrived. */
  readonly arrivals = new Map<number, number>()
  /** The results that are false, whatever the example promises. */
  readonly wrong: string[] = []
  failsUntil = 0
  private nextHangMs = 0

  constructor(
    private readonly sim: Testbed,
    private readonly random: Random,
    /** The longest that a call takes without a fault. */
    private readonly callMs: number,
  ) {}

  gets(id: number): void {
    if (this.arrivals.has(id)) this.sim.log(`order ${id} arrives again`)
    this.arrivals.set(id, (this.arrivals.get(id) ?? 0) + 1)
  }

  failFor(ms: number): void {
    this.failsUntil = this.sim.now + ms
  }
  hangOnce(ms: number): void {
    this.nextHangMs = ms
  }
  /** Takes back a hang that no call has met. */
  heal(): void {
    this.nextHangMs = 0
  }

  /** A call from the running process. One that fails may have taken effect, as after a timeout. */
  readonly call = async <Result>(effect: () => Result): Promise<Result> => {
    const { random, sim } = this
    const hangMs = this.nextHangMs
    this.nextHangMs = 0
    if (hangMs > 0) sim.log(`${sim.clock.running?.name} makes the call that hangs`)
    const ms = hangMs || random.between(0.2, 1) * this.callMs
    const share = random.next()
    await sleep(share * ms)
    const fails = sim.now < this.failsUntil || (hangMs > 0 && random.chance(0.5))
    const result = fails && random.chance(0.8) ? undefined : effect()
    await sleep((1 - share) * ms)
    if (fails) throw new Error('the downstream is away')
    return result as Result
  }
}
