import type { Clock, ClockEvent } from './clock'

/** Timers by name. Setting a timer cancels the previous one of that name. */
export class Deadlines {
  private readonly events = new Map<string, ClockEvent>()
  /** `stream` orders simultaneous events: see `Clock.at`. */
  constructor(
    private readonly clock: Clock,
    private readonly stream: number,
  ) {}

  set(name: string, ms: number, run: () => void) {
    this.clear(name)
    this.events.set(name, this.clock.at(this.clock.now + ms, null, this.stream, run))
  }

  clear(name: string) {
    this.clock.cancel(this.events.get(name))
    this.events.delete(name)
  }

  clearAll() {
    for (const name of this.events.keys()) this.clear(name)
  }
}
