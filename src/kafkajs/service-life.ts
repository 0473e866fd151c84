import type { KafkaJSLogger } from './assigner-types'
import type { KafkaJSCluster } from './internals'
import { wrap } from './steps'

/**
 * Tells whether the service still counts on a consumer, on either loop. After a crash kafkajs has no runner, and only its
 * log lines show what the service calls.
 */
export class ServiceLife {
  /** True from a crash until the next start. */
  hasCrashed = false
  /** Whether another consumer has taken this one's place. A start or a crash shows that it is in use after all. */
  isReplaced = false
  /** How often the consumer has been stopped, by the service or by kafkajs. */
  stops = 0
  /** Whether the service has stopped the consumer since its last crash. A start does not change that. */
  isStoppedSinceCrash = false
  readonly onCrash: (() => void)[] = []
  /** How many stops and disconnects kafkajs has yet to make by itself: one of each for a crash. */
  private ownCalls = 0

  constructor(logger: KafkaJSLogger, cluster: KafkaJSCluster) {
    wrap(logger, 'info', (info, message, fields) => {
      if (message === 'Starting') this.started()
      if (message === 'Stopped') this.called('stop')
      info(message, fields)
    })
    wrap(logger, 'error', (error, message, fields) => {
      if (String(message).startsWith('Crash: ')) this.crashed()
      error(message, fields)
    })
    wrap(cluster, 'disconnect', disconnect => {
      this.called('disconnect')
      return disconnect()
    })
  }

  /** Whether the service has stopped or replaced the consumer. Meaningful only while the consumer does not run. */
  get isGivenUp(): boolean {
    return this.ownCalls < 0 || this.isReplaced
  }

  private called(name: 'stop' | 'disconnect'): void {
    if (name === 'stop') this.stops++
    if (--this.ownCalls < 0) this.isStoppedSinceCrash = true
  }

  private started(): void {
    this.hasCrashed = this.isReplaced = false
    this.ownCalls = 0
  }

  private crashed(): void {
    this.hasCrashed = true
    this.isReplaced = this.isStoppedSinceCrash = false
    this.ownCalls = Math.max(this.ownCalls, 0) + 2
    for (const listener of this.onCrash) listener()
  }
}
