// Virtual time, as a discrete-event simulation: the clock jumps from one scheduled callback (an event) to the next.
// Importing this file replaces the global timers, Date and Math.random, so import it before kafkajs.
// Each event belongs to a simulated `Process` that runs a consumer, or to none (network, brokers, scenario steps).
// A fake-timer library cannot freeze or kill the timers of one process, or order simultaneous events by a seed.
import { AsyncResource } from 'node:async_hooks'
import nodeTimers from 'node:timers'
import { countWhile } from '../../support/count-while'
import { mix, rng } from './random'

const real = { setImmediate, Date }
const tracesTimers = Boolean(process.env.SIM_TIMERS)
const epoch = 1_800_000_000_000
/**
 * Memory shared with the watchdog thread of runner/worker.ts, which detects endless loops. Element 0 counts the events
 * that have run. Element 1 is 1 while the current event belongs to a consumer that runs stock kafkajs, and otherwise 0.
 */
export const progress = new Int32Array(new SharedArrayBuffer(8))

/** Runs all pending promise and `process.nextTick` callbacks, as Node does after each timer or I/O callback. */
const drainMicrotasks: () => void = Reflect.get(process, '_tickCallback').bind(process)

/** The clock of the current run. */
let clock: Clock

/** A scheduled callback. `tie` orders those of the same `time`. */
export interface ClockEvent {
  time: number
  tie: number
  process: Process | null
  run(): void
  cancelled: boolean
}

export class Clock {
  now = 0
  events = 0
  private eventsAtThisTime = 0
  /** Sorted with the next event last. */
  private readonly queue: ClockEvent[] = []
  running: Process | null = null
  random: () => number
  readonly randomCost: () => number
  constructor(readonly seed: number) {
    this.random = rng(mix(seed, 1)) // the global Math.random() returns these numbers
    this.randomCost = rng(mix(seed, 2)) // draws the simulated CPU time of events: see `Process.cost`
    clock = this
  }

  /**
   * Schedules `run` for the virtual `time` (ms), as an event of the simulated `process` (null for brokers and
   * network). `stream` is an arbitrary number for the source of the event, such as one socket. Events due at the same
   * time run in the order of scheduling if they have the same `stream`, and otherwise in an order set by the seed.
   */
  at(time: number, process: Process | null, stream: number, run: () => void): ClockEvent {
    const due = Math.max(time, this.now)
    const event = { time: due, tie: mix(mix(this.seed, stream), due * 1000), process, run, cancelled: false }
    this.queue.splice(this.placeOf(event), 0, event)
    return event
  }

  /** Keeps an event from running, also if it waits in the backlog of its process. */
  cancel(event: ClockEvent | undefined) {
    if (!event) return
    event.cancelled = true
    const index = this.queue.indexOf(event, this.placeOf(event))
    if (index >= 0) this.queue.splice(index, 1)
  }

  private placeOf({ time, tie }: ClockEvent) {
    return countWhile(this.queue, other => other.time > time || (other.time === time && other.tie > tie))
  }

  /** Runs events until the virtual time `until` (ms) or until `done()` is true. Rejects if time stalls (a livelock). */
  runUntil(until: number, done: () => unknown = () => false) {
    this.eventsAtThisTime = 0
    return new Promise<void>((resolve, reject) => {
      // After every 2000 events, yield to Node's real event loop, so this process still gets signals and IPC messages.
      const runSlice = () => {
        try {
          for (let i = 0; i < 2000; i++) if (done() || !this.next(until)) return resolve()
          real.setImmediate(runSlice)
        } catch (error) {
          reject(error)
        }
      }
      real.setImmediate(runSlice)
    })
  }

  /** Removes and processes the queue's earliest event. Returns false if no event is due by the time `until`. */
  private next(until: number) {
    const event = this.queue.at(-1)
    if (!event || event.time > until) {
      this.now = until
      return false
    }
    this.queue.pop()
    if (event.time > this.now) this.eventsAtThisTime = 0
    else if (++this.eventsAtThisTime > 200_000) throw new Error('livelock: endless events without time advancing')
    // Never move the clock back. It may be past the event's time, as tests add to `clock.now` to simulate a busy CPU.
    this.now = Math.max(this.now, event.time)
    const { process } = event
    if (process && !process.admits(event)) return true
    this.events++
    progress[0]!++
    this.dispatch(event, process)
    drainMicrotasks()
    return true
  }

  dispatch(event: ClockEvent, process: Process | null) {
    this.running = process
    progress[1] = process?.member?.usesStockLoop ? 1 : 0
    event.run()
  }
}

/**
 * A simulated OS process, which can be frozen, slowed down or killed. All its code, including promise callbacks,
 * is triggered by clock events (timers and socket data). So delaying or dropping these events stops the process.
 */
export class Process {
  dead = false
  freeAt = 0
  private backlog: ClockEvent[] = []
  private waking = false
  /**
   * Simulates slowness: `[usual, rare]` in ms, or null if computing takes no time. After each event the process is busy
   * for a random time of up to `usual`. After one event in 200 it is busy for up to `rare`, as in a garbage collection.
   */
  cost: readonly [usual: number, rare: number] | null = null
  /** What `Date.now()` returns in this process differs from the virtual time by this many ms. */
  clockOffsetMs = 0
  /** The timers that have been set and have neither fired nor been cleared. */
  readonly timers = new Set<Timer>()
  /** The group member that runs in this process. */
  member?: { usesStockLoop: boolean }
  constructor(
    readonly id: number,
    readonly name: string,
  ) {}

  /** Whether this process can run the event now. If it is frozen or busy, the event is queued in `backlog`. */
  admits(event: ClockEvent) {
    if (this.dead) return false
    if (clock.now < this.freeAt || this.backlog.length > 0) {
      this.backlog.push(event)
      this.wakeLater()
      return false
    }
    this.chargeCost()
    return true
  }

  private chargeCost() {
    if (!this.cost) return
    const [usual, rare] = this.cost
    this.freeAt = clock.now + (clock.randomCost() < 0.005 ? rare * clock.randomCost() : usual * clock.randomCost())
  }

  private wakeLater() {
    if (this.waking) return
    this.waking = true
    clock.at(this.freeAt, null, this.id, () => {
      this.waking = false
      if (this.dead) return
      if (clock.now < this.freeAt) return this.wakeLater()
      let event: ClockEvent | undefined
      do event = this.backlog.shift()
      while (event?.cancelled)
      if (this.backlog.length > 0) this.wakeLater()
      if (!event) return
      this.chargeCost()
      clock.dispatch(event, this)
    })
  }

  freeze(ms: number) {
    this.freeAt = Math.max(this.freeAt, clock.now + ms)
  }

  kill() {
    this.dead = true
    this.backlog = []
  }

  /** Schedules `code` as an event of this process, so that the timers it sets freeze and die with the process. */
  run(code: () => void) {
    clock.at(clock.now, this, this.id, code)
  }
}

type Callback = (...args: unknown[]) => void

/** Binds a timer callback to the current async context, so it sees AsyncLocalStorage values as with real timers. */
function inContext(run: Callback, args: unknown[]) {
  const context = new AsyncResource('Timer')
  return () => context.runInAsyncScope(run, null, ...args)
}

class Timer {
  isUnrefed = false
  /** With SIM_TIMERS set, when and where the timer was set. */
  origin?: string
  readonly ms: number
  private readonly clock = clock
  private readonly process = clock.running
  private event: ClockEvent
  constructor(
    readonly run: () => void,
    ms: number,
    readonly repeat: boolean,
  ) {
    // Two polling timers of kafkajs would make up 99% of all events, so their delay is raised to 1000 ms for speed.
    // One checks for throttled requests and has a hugely negative delay (`throttledUntil - Date.now()`). The other
    // checks for request timeouts and is an interval of 100 ms. Any other invalid delay becomes 1 ms, as in Node.
    this.ms = ms < -1e12 || (repeat && ms === 100) ? 1000 : ms >= 1 && ms <= 2 ** 31 - 1 ? Math.trunc(ms) : 1
    this.process?.timers.add(this)
    if (tracesTimers) this.origin = `origin at ${clock.now}: ${new Error().stack}`
    this.event = this.schedule()
  }
  private schedule(): ClockEvent {
    const { process } = this
    // As in Node, a timer fires on a whole millisecond, and timers of equal duration fire in the order they were set.
    // For that order, all timers of one process and duration pass the same `stream` number to `clock.at`.
    const due = Math.ceil(clock.now + this.ms)
    return clock.at(due, process, (process?.id ?? 0) * 1009 + this.ms, () => {
      if (!this.repeat) this.process?.timers.delete(this)
      this.run()
      if (this.repeat && !this.event.cancelled) this.event = this.schedule()
    })
  }
  stop() {
    this.clock.cancel(this.event)
    this.process?.timers.delete(this)
  }
  unref() {
    this.isUnrefed = true
    return this
  }
}

const stop = (timer: unknown) => {
  if (timer instanceof Timer) timer.stop()
}
const timer =
  (repeat: boolean) =>
  (run: Callback, ms: number, ...args: unknown[]) =>
    new Timer(inContext(run, args), ms, repeat)

// The rest of this file replaces Node's timers, clocks and Math.random. The replacements throw until a `Clock` exists.
const immediate = (run: Callback, ...args: unknown[]) => {
  const process = clock.running
  // Delay the callback by 0.01 ms. Otherwise a loop of setImmediate calls would keep virtual time from advancing.
  clock.at(clock.now + 0.01, process, (process?.id ?? 0) * 1009 + 7, inContext(run, args))
}
// The TypeScript loader reads the date while it loads the remaining files, before there is a clock.
const date = () => (clock ? Math.floor(epoch + clock.now + (clock.running?.clockOffsetMs ?? 0)) : real.Date.now())
class VirtualDate extends real.Date {
  constructor(...args: [] | ConstructorParameters<DateConstructor>) {
    if (args.length === 0) super(date())
    else super(...args)
  }
  static override now() {
    return date()
  }
}
const hrtime = ([seconds, nanos]: [number, number] = [0, 0]) => {
  const elapsed = Math.floor(clock.now * 1e6) - (seconds * 1e9 + nanos)
  return [Math.floor(elapsed / 1e9), elapsed % 1e9]
}
// The replacements have only what kafkajs and the package use of the originals.
Object.assign(globalThis, { setTimeout: timer(false), setInterval: timer(true), setImmediate: immediate })
Object.assign(globalThis, { clearTimeout: stop, clearInterval: stop, Date: VirtualDate })
Object.assign(process, { hrtime })
performance.now = () => clock.now
Math.random = () => clock.random()
// The package takes its timers from `node:timers`.
Object.assign(nodeTimers, { setTimeout, clearTimeout, setInterval, clearInterval, setImmediate })

/** The process whose code is running; null in a broker or a step. */
export const runningProcess = () => clock.running

export const sleep = (ms: number) => new Promise<void>(resolve => setTimeout(resolve, ms))
