import { connectionClosed } from '../../cluster/failures'
import type { KafkaJSConnection } from '../../kafkajs/internals'
import type { Reporter } from '../../report/reporter'
import { describeError } from '../../support/errors'
import { maxDelayMs, now } from '../../support/timing'
import { setOpeningTimeout } from './deadline'

/**
 * The minimum time limit for a function of the application. It equals kafkajs' default `authenticationTimeout`. A lower
 * value of that option does not lower it, because kafkajs lets the sign-in itself take any time.
 */
const usualLimitMs = 10_000
/** Matches kafkajs' errors for a function that has failed or returned nothing. Its other errors concern the broker. */
const aboutTheService = /^Failed to connect: |Invalid OAuth bearer token/

type Sasl = NonNullable<KafkaJSConnection['sasl']>
type Name = 'brokers' | 'socketFactory' | 'sasl'

/**
 * Works around a bug of kafkajs: a consumer ends for good, or waits for ever, if a function that the application has
 * passed to `new Kafka()` (`brokers`, `socketFactory` or a SASL provider) throws, returns nothing or hangs. While the
 * consumer runs, such a failure is logged and treated as a connection error, which is retried. Before `run()` nothing
 * changes, so that a wrong configuration still fails `connect()`.
 */
export class ServiceFunctions {
  /**
   * The time limit for each function's next call: twice the time that its last call took, even if that call had timed
   * out. So a function that is always slow succeeds in the end.
   */
  private readonly limitsMs = { brokers: 0, socketFactory: 0, sasl: 0 }
  /** The functions whose failure has been logged, and that have not succeeded since. */
  private readonly failing = new Set<Name>()
  private readonly succeededAt = { brokers: 0, socketFactory: 0, sasl: 0 }

  constructor(
    private readonly isRunning: () => boolean,
    private readonly reporter: Pick<Reporter, 'warn'> | undefined,
  ) {}

  async call<Result>(name: Name, call: () => Promise<Result>, allowedMs = 0): Promise<Result> {
    const startedAt = now()
    const limitMs = Math.min(Math.max(usualLimitMs, allowedMs || 0, this.limitsMs[name]), maxDelayMs)
    let cancelTimeout: (() => void) | undefined
    try {
      const result = await new Promise<Result>((resolve, reject) => {
        const giveUp = () => this.isRunning() && reject(new Error(`no result after ${Math.round(limitMs / 1000)} s`))
        cancelTimeout = setOpeningTimeout(giveUp, limitMs, false)
        void call()
          .then(resolve, reject)
          .finally(() => (this.limitsMs[name] = 2 * (now() - startedAt)))
      })
      this.failing.delete(name)
      this.succeededAt[name] = now()
      return result
    } catch (error) {
      const { name: errorName, message } = Object(error)
      if (!this.isRunning() || (/^KafkaJS/.test(errorName) && !aboutTheService.test(message))) throw error
      const text = `The function for the kafkajs option "${name}" has failed (${describeError(error)})`
      // If a later call has succeeded, this failure belongs to an outage that is over, and is not logged.
      if (!this.failing.has(name) && startedAt >= this.succeededAt[name]) {
        this.reporter?.warn('cannot-connect', { option: name }, `${text}; retrying`)
        this.failing.add(name)
      }
      throw connectionClosed(text)
    } finally {
      cancelTimeout?.()
    }
  }

  /** Returns the `sasl` option for one authentication, with a guarded provider. */
  guardSasl(sasl: Sasl, authenticationTimeout: number): Sasl {
    // The application may change the password in its `sasl` object later, so the object is proxied instead of copied.
    // kafkajs also writes its built-in provider to it. That write goes to `written`, because the application's
    // object may be frozen.
    const written: Sasl = {}
    const provider = () => written.authenticationProvider ?? sasl.authenticationProvider
    const guarded = (place: unknown) => ({
      authenticate: () =>
        this.call('sasl', async () => provider()?.call(sasl, place).authenticate(), authenticationTimeout),
    })
    return new Proxy(written, {
      get: (_, key) => (key === 'authenticationProvider' ? provider() && guarded : Reflect.get(sasl, key)),
    })
  }
}
