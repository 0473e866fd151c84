import type { Consumer, ConsumerConfig, KafkaConfig } from 'kafkajs'
import type { AssignorOptions } from '../../../src'
import type { Transcript } from '../runtime/transcript'

/**
 * Notes in a transcript each call of the functions that a service gives to kafkajs and the package. It adds no
 * listener, callback or promise, because the run would then differ from the one without a transcript.
 */
export class Tap {
  constructor(
    private readonly transcript: Transcript,
    private readonly service: string,
  ) {}

  clientConfig(config: KafkaConfig): KafkaConfig {
    const { logCreator } = config
    return { ...config, ...(logCreator && { logCreator: level => this.calls('log', logCreator(level)) }) }
  }

  consumerConfig(config: ConsumerConfig): ConsumerConfig {
    return { ...config, ...(config.retry && { retry: this.callbacks(config.retry) }) }
  }

  assignorOptions(options: AssignorOptions | undefined): AssignorOptions | undefined {
    if (!options) return options
    const { logger, metrics } = options
    return {
      ...this.callbacks(options),
      ...(logger && { logger: this.methods('logger', logger) }),
      ...(metrics && { metrics: this.methods('metrics', metrics) }),
    }
  }

  watch(consumer: Consumer): void {
    const { on, run } = consumer
    consumer.on = (type: never, listener: never) => on(type, this.calls('event', listener))
    consumer.run = config => run(config && this.callbacks(config))
  }

  private callbacks<Options extends object>(options: Options): Options {
    const copy = Object.fromEntries(Object.entries(options).map(([name, value]) => [name, this.calls(name, value)]))
    return (Object.isFrozen(options) ? Object.freeze(copy) : copy) as Options
  }

  private methods<Target extends object>(name: string, target: Target): Target {
    return new Proxy(target, {
      get: (_, key) => {
        const value: unknown = Reflect.get(target, key)
        return typeof value === 'function' ? this.calls(`${name}.${String(key)}`, value.bind(target)) : value
      },
    })
  }

  /** Returns anything but a function as it is. */
  private calls<Value>(name: string, value: Value): Value {
    if (typeof value !== 'function') return value
    return new Proxy(value, {
      apply: (target, self, values) => {
        this.transcript.note(`${this.service} ${name}`, ...comparable(name, values))
        return Reflect.apply(target, self, values)
      },
    })
  }
}

/** Leaves out those arguments of a call that say nothing about the run. */
function comparable(name: string, values: unknown[]): unknown[] {
  // These methods first get an internal object of the package, which serves only as a key.
  if (name === 'metrics.rebalanced' || name === 'metrics.ended') return values.slice(1)
  if (name === 'metrics.started') return values.slice(1, 2)
  if (name !== 'event') return values
  // An event's `id` counts on from the earlier runs of the process.
  const { type, payload } = Object(values[0])
  return [type, payload]
}
