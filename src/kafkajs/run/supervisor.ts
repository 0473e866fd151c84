import type { HandOverResult } from '../../group/hand-over/hand-over'
import type { KafkaJSLogger } from '../assigner-types'
import type { CrashEvent, Runner } from '../internals'
import type { ModeSteps } from '../patches'
import type { Run } from './run'

/** kafkajs schedules a restart right after it has emitted CRASH. Throwing this error from `emit` prevents that. */
const noRestart = new Error('The restart is cancelled')

/**
 * Ensures that a consumer has only one `Run` at a time, and that the consumer's methods always reach that run.
 *
 * kafkajs restarts a crashed consumer whatever the application has done since the crash. This class cancels the restart
 * if the application has called `run()`, `handOver()`, `stop()` or `disconnect()`. The restart does take place if the
 * application calls `connect()` after `stop()` or `disconnect()`.
 */
export class RunSupervisor {
  /** The newest run, which may have ended; null before the first. */
  latest: Run | null = null
  /**
   * The crash of the newest run, and how often `stop()` and `disconnect()` were called since. kafkajs itself calls each
   * method once after a crash, so any further call comes from the application.
   */
  private crash: { readonly error: unknown; stops: number; disconnects: number } | null = null
  /** True if the application has called `stop()` or `disconnect()` since the crash of the newest run. */
  private isStoppedAfterCrash = false
  /** True if the consumer has disconnected since the newest run began. */
  private hasDisconnected = false
  /** True from `handOver()` until the application calls `run()` again. */
  private hasHandedOver = false
  /**
   * The `onCrash` functions seen so far. kafkajs creates one for each call of `run()` and reuses it in restarts, so a
   * known function means a restart.
   */
  private readonly crashHandlers = new WeakSet<object>()

  /** @param logger is the logger of kafkajs' consumer object. */
  constructor(
    private readonly logger: KafkaJSLogger,
    private readonly onCrash: (error: unknown, willRestart: boolean) => void,
  ) {}

  /** The run that is starting, running or stopping; null if there is none. */
  get live(): Run | null {
    return this.latest?.hasEnded ? null : this.latest
  }

  /** Whether the application expects the consumer to run: a run is live, or has crashed and was not stopped since. */
  get shouldRun(): boolean {
    return this.live !== null || (this.crash !== null && !this.isStoppedAfterCrash && !this.hasHandedOver)
  }

  /**
   * Starts a new run with `create`. If a run is still live, the calls on `runner` are redirected to that run instead.
   */
  start(runner: Runner, create: () => Run): Promise<void> {
    const isRestart = this.crashHandlers.has(runner.onCrash)
    this.crashHandlers.add(runner.onCrash)
    if (this.live) return Promise.resolve(this.live.takeOverCalls(runner))
    this.hasHandedOver &&= isRestart
    if (this.hasHandedOver) {
      this.logger.warn('The consumer is not restarted, because the application has called handOver()')
      return Promise.resolve()
    }
    const run = create()
    if (!this.latest) {
      this.watchStops()
      this.watchCrashEvent(runner.instrumentationEmitter)
    }
    const isConnected = Boolean(this.latest?.membership.lastRound) && !this.hasDisconnected
    this.hasDisconnected = false
    this.latest = run
    this.crash = null
    this.isStoppedAfterCrash = false
    return run.start(isConnected)
  }

  /** Lets kafkajs log the newest run's crash, disconnect, emit CRASH and schedule the restart. */
  async crashed(runner: Runner, error: unknown): Promise<void> {
    this.crash = { error, stops: 0, disconnects: 0 }
    await runner.onCrash(error).catch(thrown => {
      if (thrown !== noRestart) throw thrown
    })
  }

  /** Hands the newest run's partitions over. From now on restarts are cancelled, as they would get new partitions. */
  handOver(timeoutMs: number): Promise<HandOverResult> | undefined {
    this.hasHandedOver = true
    return this.latest?.handOver(timeoutMs)
  }

  readonly steps: ModeSteps = {
    connect: connect => {
      const { crash } = this
      if (crash?.disconnects) crash.stops = crash.disconnects = 1
      return connect()
    },
    disconnect: disconnect => {
      if (this.crash && ++this.crash.disconnects > 1) this.isStoppedAfterCrash = true
      this.hasDisconnected = true
      return disconnect()
    },
    needsConnections: () => this.live !== null,
  }

  private watchStops(): void {
    const info = this.logger.info.bind(this.logger)
    // After a crash kafkajs has no runner, and its `stop()` only logs this line. So the line is the only sign of a
    // stop.
    this.logger.info = (message, extra) => {
      if (this.crash && message === 'Stopped' && ++this.crash.stops > 1) this.isStoppedAfterCrash = true
      info(message, extra)
    }
  }

  private watchCrashEvent(emitter: Runner['instrumentationEmitter']): void {
    const emit = emitter.emit.bind(emitter)
    let delayed: object | undefined
    emitter.emit = (event, payload) => {
      if (event !== 'consumer.crash' || payload === delayed) return emit(event, payload)
      // `stop()` and `disconnect()` can cancel a restart only once it is scheduled, and kafkajs schedules it after
      // emitting CRASH. Delay the event by a microtask, so that a CRASH listener that stops the consumer cancels the
      // restart.
      void Promise.resolve().then(() => {
        delayed = payload
        this.latest?.events.emit('crash', payload)
      })
      const { error, restart } = payload as CrashEvent
      const { crash } = this
      if (!crash || crash.error !== error) throw noRestart
      this.onCrash(error, restart)
      if (!restart || Math.max(crash.stops, crash.disconnects) <= 1) return
      this.logger.warn('The consumer is not restarted, because the application has stopped it')
      throw noRestart
    }
  }
}
