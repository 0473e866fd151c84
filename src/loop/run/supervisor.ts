import type { KafkaJSLogger } from '../../kafkajs/assigner-types'
import type { CrashEvent, Runner } from '../../kafkajs/internals'
import type { ServiceLife } from '../../kafkajs/service-life'
import { wrap } from '../../kafkajs/steps'
import { guardListeners } from '../../report/listeners'
import type { Reporter } from '../../report/reporter'
import type { HandOverResult } from '../../report/status'
import type { Run } from './run'

/** Leads kafkajs' `onCrash` to a disconnect without a restart. The application never sees this error. */
const cancelled = new Error('The start is cancelled')

interface Crash {
  readonly error: unknown
  /** Null until the CRASH listeners have been called. Then what kafkajs has decided, and `ServiceLife.stops` by then. */
  decision: { willRestart: boolean; stops: number } | null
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
  /** The crash of the newest run; null if there is none. */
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
    private readonly life: ServiceLife,
    private readonly reporter: Reporter,
    private readonly onCrash: (error: unknown, willRestart: boolean) => void,
  ) {}

  /** The run that is starting, running or stopping; null if there is none. */
  get live(): Run | null {
    return this.latest?.hasEnded ? null : this.latest
  }

  /** Whether the consumer is expected to run: a run is live, or has crashed and the application has not ended it. */
  get shouldRun(): boolean {
    const decision = this.crash?.decision
    // A stop cancels a restart only if kafkajs has scheduled the restart already.
    const isStopped =
      decision && (decision.willRestart ? this.life.stops > decision.stops : this.life.isStoppedSinceCrash)
    return this.live !== null || (this.crash !== null && !this.hasHandedOver && !isStopped)
  }

  /**
   * Starts a new run with `create`. If a run is still live, the calls on `runner` are redirected to that run instead.
   */
  start(runner: Runner, create: () => Run): Promise<void> {
    const isRestart = this.crashHandlers.has(runner.onCrash)
    this.crashHandlers.add(runner.onCrash)
    if (this.live) return Promise.resolve(this.live.takeOverCalls(runner))
    const isCancelled = this.hasHandedOver && (isRestart || !this.latest)
    // Even a cancelled `run()` clears the flag. Otherwise a DISCONNECT listener that calls `run()` would loop forever.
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
    this.crash = { error, decision: null }
    await runner.onCrash(error).catch(thrown => {
      if (thrown !== cancelled) throw thrown
    })
  }

  /** Hands the newest run's partitions over, and cancels a restart or a first start that may still come. */
  handOver(timeoutMs: number): Promise<HandOverResult> | undefined {
    this.hasHandedOver = true
    return this.latest?.handOver(timeoutMs)
  }

  connecting(): void {
    if (!this.latest) this.hasHandedOver = false
  }

  disconnecting(): void {
    this.hasDisconnected = true
  }

  /**
   * Disconnects the consumer instead of starting it. This has to be kafkajs' own `disconnect()`, or kafkajs would take
   * the consumer for running, and ignore the next `run()`. Only `onCrash` leads to that method, so `watch()` hides the
   * log line and the CRASH event that `onCrash` adds. STOP and DISCONNECT are emitted as usual.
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
    wrap(this.logger, 'error', (log, message, fields) => message === `Crash: ${cancelled}` || log(message, fields))
    wrap(instrumentationEmitter, 'emit', (emit, event, payload) =>
      event === 'consumer.crash'
        ? this.emitCrash(payload as CrashEvent, () => emit(event, payload))
        : emit(event, payload),
    )
  }

  /**
   * Emits CRASH. kafkajs schedules its restart as soon as this method has returned, so a listener's error would prevent
   * the restart, and is only logged. Without a restart the error gets out, as in kafkajs, where it ends the process.
   */
  private emitCrash({ error, restart }: CrashEvent, emit: () => void): void {
    if (error === cancelled) return
    // While `restartOnFailure` was deciding, the application may have started a newer run.
    const crash = this.crash?.error === error ? this.crash : null
    // The listeners may read `status()`, so it has to show the crash by then.
    if (crash) this.onCrash(error, restart)
    try {
      if (restart) guardListeners(this.reporter, emit)
      else emit()
    } finally {
      if (crash) crash.decision = { willRestart: restart, stops: this.life.stops }
    }
    if (!restart || !this.hasHandedOver) return
    // `start()` would cancel this restart too, but its timer would outlast a `disconnect()` that has already been made.
    this.warnOfCancel()
    throw cancelled
  }
}
