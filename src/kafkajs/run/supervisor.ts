import type { HandOverResult } from '../../group/hand-over/hand-over'
import type { Reporter } from '../../report/reporter'
import type { KafkaJSLogger } from '../assigner-types'
import type { CrashEvent, Runner } from '../internals'
import type { ModeSteps } from '../patches'
import { wrap } from '../steps'
import { guardListeners } from './events'
import type { Run } from './run'

/** Stands for a start that `handOver()` has cancelled. The application never sees this error. */
const cancelled = new Error('The start is cancelled')

interface Crash {
  readonly error: unknown
  /** True once kafkajs has emitted CRASH. Before that, no `stop()` can prevent a restart. */
  isDecided: boolean
  /**
   * Who has stopped the consumer last. kafkajs itself stops it once after a crash, and that stop is the last one that
   * counts when kafkajs schedules a restart.
   */
  stoppedBy: 'kafkajs' | 'application' | null
}

/**
 * Ensures that a consumer has only one `Run` at a time, and that the consumer's methods always reach that run.
 *
 * kafkajs decides whether a crashed consumer restarts. Only `handOver()` overrules it, because a consumer that is
 * shutting down must not get partitions. For the same reason, `handOver()` cancels the consumer's first start.
 */
export class RunSupervisor {
  /** The newest run, which may have ended; null before the first. */
  latest: Run | null = null
  /** The crash of the newest run; null if that run has not crashed. */
  private crash: Crash | null = null
  /** True if the consumer has disconnected since the newest run began. */
  private hasDisconnected = false
  /** True from `handOver()` until the application calls `run()`, or `connect()` if the consumer has never run. */
  private hasHandedOver = false
  private isWatching = false
  /**
   * The `onCrash` functions seen so far. kafkajs creates one for each call of `run()` and reuses it in restarts, so a
   * known function means a restart.
   */
  private readonly crashHandlers = new WeakSet<object>()

  /** @param logger is the logger of kafkajs' consumer object. */
  constructor(
    private readonly logger: KafkaJSLogger,
    private readonly reporter: Reporter,
    private readonly onCrash: (error: unknown, willRestart: boolean) => void,
  ) {}

  /** The run that is starting, running or stopping; null if there is none. */
  get live(): Run | null {
    return this.latest?.hasEnded ? null : this.latest
  }

  /** Whether the consumer is expected to run: a run is live, or has crashed and the application has not ended it. */
  get shouldRun(): boolean {
    const { crash } = this
    const isEnded = this.hasHandedOver || (crash?.isDecided && crash.stoppedBy === 'application')
    return this.live !== null || (crash !== null && !isEnded)
  }

  /**
   * Starts a new run with `create`. If a run is still live, the calls on `runner` are redirected to that run instead.
   */
  start(runner: Runner, create: () => Run): Promise<void> {
    const isRestart = this.crashHandlers.has(runner.onCrash)
    this.crashHandlers.add(runner.onCrash)
    if (this.live) return Promise.resolve(this.live.takeOverCalls(runner))
    const isCancelled = this.hasHandedOver && (isRestart || !this.latest)
    this.hasHandedOver &&= isRestart
    if (isCancelled) return this.cancel(runner)
    const run = create()
    this.watch(runner)
    const isConnected = Boolean(this.latest?.membership.lastRound) && !this.hasDisconnected
    this.hasDisconnected = false
    this.latest = run
    this.crash = null
    return run.start(isConnected)
  }

  /** Lets kafkajs log the newest run's crash, disconnect, emit CRASH and schedule the restart. */
  async crashed(runner: Runner, error: unknown): Promise<void> {
    this.crash = { error, isDecided: false, stoppedBy: null }
    await runner.onCrash(error).catch(thrown => {
      if (thrown !== cancelled) throw thrown
    })
  }

  /** Hands the newest run's partitions over, and cancels a restart or a first start that may still come. */
  handOver(timeoutMs: number): Promise<HandOverResult> | undefined {
    this.hasHandedOver = true
    return this.latest?.handOver(timeoutMs)
  }

  readonly steps: ModeSteps = {
    connect: connect => {
      if (!this.latest) this.hasHandedOver = false
      return connect()
    },
    disconnect: disconnect => {
      this.hasDisconnected = true
      return disconnect()
    },
    needsConnections: () => this.live !== null,
  }

  /**
   * Disconnects the consumer instead of starting it. This has to be kafkajs' own `disconnect()`, or kafkajs would take
   * the consumer for running, and ignore the next `run()`. Only `onCrash` leads to that method, so `watch()` hides the
   * log line and the CRASH event that `onCrash` adds.
   */
  private cancel(runner: Runner): Promise<void> {
    this.watch(runner)
    this.warnOfCancel()
    return runner.onCrash(cancelled)
  }

  private warnOfCancel(): void {
    const message = 'The consumer does not join its group, because the application has called handOver()'
    this.reporter.warn('start-cancelled', {}, message)
  }

  /** Wraps the consumer's logger and emitter, once. Nothing else shows what kafkajs does after a crash. */
  private watch({ instrumentationEmitter }: Runner): void {
    if (this.isWatching) return
    this.isWatching = true
    wrap(this.logger, 'info', [
      (info, message, fields) => {
        // After a crash kafkajs has no runner, and its `stop()` only logs this line.
        if (this.crash && message === 'Stopped') this.crash.stoppedBy = this.crash.stoppedBy ? 'application' : 'kafkajs'
        info(message, fields)
      },
    ])
    wrap(this.logger, 'error', [(log, message, fields) => message === `Crash: ${cancelled}` || log(message, fields)])
    wrap(instrumentationEmitter, 'emit', [
      (emit, event, payload) =>
        event === 'consumer.crash'
          ? this.emitCrash(payload as CrashEvent, () => emit(event, payload))
          : emit(event, payload),
    ])
  }

  /** kafkajs schedules its restart as soon as this method has returned. Throwing prevents that. */
  private emitCrash({ error, restart }: CrashEvent, emit: () => void): void {
    if (error === cancelled) return
    // While `restartOnFailure` was deciding, the application may have started a newer run.
    const crash = this.crash?.error === error ? this.crash : null
    if (crash) this.onCrash(error, restart)
    guardListeners(this.reporter, emit)
    if (crash) crash.isDecided = true
    if (!restart) return
    if (crash) crash.stoppedBy = 'kafkajs'
    if (!this.hasHandedOver) return
    this.warnOfCancel()
    throw cancelled
  }
}
