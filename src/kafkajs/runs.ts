import type { KafkaJSCluster, Runner } from './internals'
import type { Run } from './run'

/** kafkajs schedules its restart just after it has emitted CRASH. Throwing this from `emit` keeps it from doing so. */
const noRestart = new Error('The restart is cancelled')

/**
 * A consumer has one run at a time, and its methods always reach that run. kafkajs restarts a crashed consumer without
 * looking at what the service has done since; here that restart is dropped if the service has called `run()` or
 * `disconnect()`.
 */
export class Runs {
  /** The newest run, which may have ended; null before the first. */
  latest: Run | null = null
  /** The crash of the newest run, and the number of `disconnect()` calls since. kafkajs makes the first of them. */
  private crash: { readonly error: unknown; disconnects: number } | null = null

  constructor(private readonly onCrash: (error: unknown, willRestart: boolean) => void) {}

  /** The run that is starting, running or stopping; null if there is none. */
  get live(): Run | null {
    return this.latest?.hasEnded ? null : this.latest
  }

  /** Starts the run that `create` makes for `runner`, unless there is a live run, which then serves `runner` too. */
  start(runner: Runner, create: () => Run): Promise<void> {
    if (this.live) return Promise.resolve(this.live.takeOverCalls(runner))
    const run = create()
    if (!this.latest) {
      this.watchConnection(runner.consumerGroup.cluster)
      this.watchCrashEvent(runner.instrumentationEmitter)
    }
    this.latest = run
    this.crash = null
    return run.start()
  }

  /** Lets kafkajs log the newest run's crash, disconnect, emit CRASH and schedule the restart. */
  async crashed(runner: Runner, error: unknown): Promise<void> {
    this.crash = { error, disconnects: 0 }
    await runner.onCrash(error).catch(thrown => {
      if (thrown !== noRestart) throw thrown
    })
  }

  private watchConnection(cluster: KafkaJSCluster): void {
    const connect = cluster.connect.bind(cluster)
    const disconnect = cluster.disconnect.bind(cluster)
    cluster.connect = () => {
      if (this.crash) this.crash.disconnects = Math.min(1, this.crash.disconnects)
      return connect()
    }
    cluster.disconnect = async () => {
      if (this.crash) this.crash.disconnects++
      // kafkajs stops the consumer before it disconnects. So a live run is newer, and needs the connections.
      if (!this.live) await disconnect()
    }
  }

  private watchCrashEvent(emitter: Runner['instrumentationEmitter']): void {
    const emit = emitter.emit.bind(emitter)
    let delayed: object | undefined
    emitter.emit = (event, payload) => {
      if (event !== 'consumer.crash' || payload === delayed) return emit(event, payload)
      // `stop()` and `disconnect()` cancel only a restart that is already scheduled. Delaying the event by a microtask
      // lets its listeners do that.
      void Promise.resolve().then(() => {
        delayed = payload
        this.latest?.events.emit('crash', payload)
      })
      const { error, restart } = payload as { error: unknown; restart: boolean }
      const { crash } = this
      if (!crash || crash.error !== error) throw noRestart
      this.onCrash(error, restart)
      if (crash.disconnects > 1) throw noRestart
    }
  }
}
