import type { Reporter } from '../report/reporter'
import type { InBackground } from '../support/background'
import type { KafkaJSCluster } from './internals'
import type { ServiceLife } from './service-life'

/** What a consumer has before its loop is chosen, and keeps if it falls back to kafkajs' loop. */
export interface ConsumerParts {
  readonly cluster: KafkaJSCluster
  readonly life: ServiceLife
  readonly reporter: Reporter
  readonly inBackground: InBackground
  /** Leaves out the topics whose `subscribe()` has failed. */
  readonly readable: (topics: readonly string[]) => readonly string[]
}
