// Virtual time, as a discrete-event simulation. Importing this file replaces the global timers, Date and Math.random, so
// import it before kafkajs. An event belongs to a simulated `Process`, or to none (network, brokers, scenario).
// Fake-timer libraries cannot freeze or kill the timers of one process, or order simultaneous events by a seed.
import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks'
import { pop, push } from './heap.mjs'
import { mix, rng } from './random.mjs'

const real = { setImmediate, Date }
const epoch = 1_800_000_000_000
/** Read by the watchdog in runner/worker.mjs: [the number of events so far, 1 while a stock kafkajs member is executing]. */
export const progress = new Int32Array(new SharedArrayBuffer(8))

/** Runs all promises and ticks that are due, as Node does between two callbacks. */
const drainMicrotasks = process._tickCallback.bind(process)

let clock = null

/** Every AsyncLocalStorage in use. An enabled storage slows all promises down, so each new Clock disables the old ones. */
const storages = new Set()
const { run: runInStorage } = AsyncLocalStorage.prototype
AsyncLocalStorage.prototype.run = function (...args) {
  storages.add(this)
  return runInStorage.apply(this, args)
}

export class Clock {
  now = 0
  seq = 0
  events = 0
  heap = []
  running = null
  hash = 0
  constructor(seed) {
    this.seed = seed
    this.random = rng(mix(seed, 1)) // what the processes get from Math.random
    this.randomCost = rng(mix(seed, 2)) // how long an event keeps a process busy
    clock = this
    for (const storage of storages) storage.disable()
    storages.clear()
  }

  /** Schedules `run`. Simultaneous events with the same `stream` number keep their order; the seed orders the others. */
  at(time, process, stream, run) {
    const event = { time: Math.max(time, this.now), tie: 0, seq: this.seq++, process, run, cancelled: false }
    event.tie = mix(mix(this.seed, stream), event.time * 1000)
    push(this.heap, event)
    return event
  }

  /** Runs events up to the time `until`, or until `done()` is true. Rejects on a livelock. */
  runUntil(until, done = () => false) {
    this.eventsAtThisTime = 0
    return new Promise((resolve, reject) => {
      // Yield to the real event loop between slices, so that signals and IPC messages arrive.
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

  /** Takes the next event from the queue. Returns false if there is none up to the time `until`. */
  next(until) {
    const event = pop(this.heap)
    if (!event || event.time > until) {
      if (event) push(this.heap, event)
      this.now = until
      return false
    }
    if (event.cancelled) return true
    if (event.time > this.now) this.eventsAtThisTime = 0
    else if (++this.eventsAtThisTime > 200_000) throw new Error('livelock: endless events without time advancing')
    // The event can be overdue, because a message handler simulates CPU work by moving the clock forward.
    this.now = Math.max(this.now, event.time)
    const { process } = event
    if (process && !process.admits(event)) return true
    this.events++
    progress[0]++
    this.hash = mix(this.hash, event.time * 1000 + (process ? process.id : 0))
    this.dispatch(event, process)
    drainMicrotasks()
    return true
  }

  dispatch(event, process) {
    this.running = process
    progress[1] = process?.member?.isStock ? 1 : 0
    event.run()
  }
}

/**
 * A simulated OS process, which can be frozen, slow or killed. Its promises continue only when one of its events runs,
 * so holding back its events stops all of its code.
 */
export class Process {
  dead = false
  freeAt = 0
  backlog = []
  waking = false
  /** The maximum CPU time of an event in ms, as `[usual, rare]`. One event in 200 is rare, like a GC pause. */
  cost = null
  constructor(id, name) {
    this.id = id
    this.name = name
  }

  /** Whether the event can run now. While the process is frozen or busy, the event waits in its backlog. */
  admits(event) {
    if (this.dead) return false
    if (clock.now < this.freeAt || this.backlog.length > 0) {
      this.backlog.push(event)
      this.wakeLater()
      return false
    }
    this.chargeCost()
    return true
  }

  chargeCost() {
    if (!this.cost) return
    const [usual, rare] = this.cost
    this.freeAt = clock.now + (clock.randomCost() < 0.005 ? rare * clock.randomCost() : usual * clock.randomCost())
  }

  wakeLater() {
    if (this.waking) return
    this.waking = true
    clock.at(this.freeAt, null, this.id, () => {
      this.waking = false
      if (this.dead) return
      if (clock.now < this.freeAt) return this.wakeLater()
      let event
      do event = this.backlog.shift()
      while (event?.cancelled)
      if (this.backlog.length > 0) this.wakeLater()
      if (!event) return
      this.chargeCost()
      clock.dispatch(event, this)
    })
  }

  freeze(ms) {
    this.freeAt = Math.max(this.freeAt, clock.now + ms)
  }

  kill() {
    this.dead = true
    this.backlog = []
  }

  /** Runs code as this process. */
  run(code) {
    clock.at(clock.now, this, this.id, code)
  }
}

/** Node calls a timer in the async context in which it was set. */
function inContext(run, args) {
  const context = new AsyncResource('Timer')
  return () => context.runInAsyncScope(run, null, ...args)
}

class Timer {
  constructor(run, ms, repeat) {
    this.run = run
    // Two polling timers of kafkajs would be 99% of all events, so they fire once a second here: the check for throttled
    // requests (its delay is hugely negative, and these brokers never throttle) and the 100 ms check for request
    // timeouts.
    this.ms = ms < -1e12 || (repeat && ms === 100) ? 1000 : ms >= 1 && ms <= 2 ** 31 - 1 ? Math.trunc(ms) : 1
    this.repeat = repeat
    this.process = clock.running
    if (this.process) (this.process.timers ??= new Set()).add(this)
    if (process.env.SIM_TIMERS) this.origin = `origin at ${clock.now}: ${new Error().stack}`
    this.start()
  }
  start() {
    const { process } = this
    // Node fires timers of one duration in their order, at a whole millisecond or up to one later.
    const due = Math.ceil(clock.now + this.ms)
    this.event = clock.at(due, process, (process?.id ?? 0) * 1009 + this.ms, () => {
      if (!this.repeat) this.process?.timers.delete(this)
      this.run()
      if (this.repeat && !this.event.cancelled) this.start()
    })
  }
  stop() {
    this.event.cancelled = true
    this.process?.timers.delete(this)
  }
  unref() {
    this.isUnrefed = true
    return this
  }
}

const stop = timer => {
  if (timer instanceof Timer) timer.stop()
}
const timer =
  repeat =>
  (run, ms, ...args) =>
    new Timer(inContext(run, args), ms, repeat)

/** The replaced globals work only after a Clock has been created. */
globalThis.setTimeout = timer(false)
globalThis.setInterval = timer(true)
globalThis.clearTimeout = globalThis.clearInterval = stop
globalThis.setImmediate = (run, ...args) => {
  const process = clock.running
  // An immediate takes a little time, so that a loop over setImmediate does not stop the clock.
  clock.at(clock.now + 0.01, process, (process?.id ?? 0) * 1009 + 7, inContext(run, args))
}
const date = () => Math.floor(epoch + clock.now + (clock.running?.clockOffsetMs ?? 0))
globalThis.Date = class extends real.Date {
  constructor(...args) {
    if (args.length) super(...args)
    else super(date())
  }
  static now() {
    return date()
  }
}
performance.now = () => clock.now
process.hrtime = ([seconds, nanos] = [0, 0]) => {
  const elapsed = Math.floor(clock.now * 1e6) - (seconds * 1e9 + nanos)
  return [Math.floor(elapsed / 1e9), elapsed % 1e9]
}
Math.random = () => clock.random()

export const sleep = ms => new Promise(resolve => setTimeout(resolve, ms))
