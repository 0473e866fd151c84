import type { SecureContextOptions } from 'node:tls'
import type { PartitionAssigner, SASLOptions } from 'kafkajs'
import { Cluster } from '../../cluster/cluster'
import { kindOf } from '../../cluster/failures'
import { Coordinator } from '../../group/coordinator'
import { connectionsOf } from '../../kafkajs/connection'
import type { KafkaJSCluster } from '../../kafkajs/internals'
import { repair } from '../../kafkajs/repairs'
import { within } from '../../timing'
import { CommandError } from '../command'
import { clusterError } from './failure'

/** How to reach a cluster. */
export interface ClusterSettings {
  /** `host:port`, at least one. */
  readonly brokers: readonly string[]
  /** Enables TLS: true to use Node's default certificate authorities, or the contents of PEM files. */
  readonly ssl?: true | Pick<SecureContextOptions, 'ca' | 'cert' | 'key'> | undefined
  readonly sasl?: SASLOptions | undefined
  /** The total timeout in milliseconds for connecting and reading. */
  readonly timeoutMs: number
}

export const saslMechanisms = ['plain', 'scram-sha-256', 'scram-sha-512'] as const

/** The internal topic in which coordinators store their groups. */
export const offsetsTopic = '__consumer_offsets'

/** Sends requests about a group, with the same failover between brokers as a consumer. Never creates topics. */
export class GroupConnection {
  readonly cluster: Cluster
  readonly coordinator: Coordinator

  /** @throws CommandError if kafkajs is missing. */
  constructor(
    readonly settings: ClusterSettings,
    groupId: string,
  ) {
    const kafkajs = clusterOf(settings, groupId)
    // If a broker does not respond within a sixth of the timeout, at most 5 s, another broker is tried.
    repair(kafkajs, () => settings.timeoutMs / 2)
    this.cluster = new Cluster(connectionsOf(kafkajs), settings.timeoutMs)
    this.cluster.open([offsetsTopic])
    this.coordinator = new Coordinator(this.cluster, groupId)
    this.coordinator.open(null)
  }

  /**
   * Connects if necessary and returns the result of `work`. `ms` is the timeout for both together.
   *
   * @throws CommandError
   */
  async run<Result>(work: () => Promise<Result>, ms = this.settings.timeoutMs): Promise<Result> {
    const { coordinator, settings } = this
    const { groupId } = coordinator
    coordinator.lastFailure = null
    const connected = async () => {
      await this.bootstrap()
      return { result: await work() }
    }
    try {
      const finished = await within(connected(), ms)
      if (finished) return finished.result
    } catch (error) {
      const failure = clusterError(error, groupId, settings)
      if (failure.code !== 'STICKY_ERR_UNREACHABLE' || settings.brokers.length === 1) throw failure
      // Only bootstrap() fails with STICKY_ERR_UNREACHABLE. Later connection errors are retried until the timeout.
      throw new CommandError(failure.code, `none of the brokers can be reached; the last one tried: ${failure.message}`)
    }
    const { lastFailure } = coordinator
    const why = lastFailure ? `: ${clusterError(lastFailure, groupId, settings).message}` : ''
    throw new CommandError(
      'STICKY_ERR_TIMEOUT',
      `no response for group ${JSON.stringify(groupId)} within ${ms} ms${why}`,
    )
  }

  /** Loads the cluster's metadata, trying each bootstrap broker once. */
  private async bootstrap(): Promise<void> {
    for (let attempts = 1; this.cluster.brokers.size === 0; attempts++) {
      try {
        return this.cluster.update(await this.cluster.send(null, broker => broker.metadata([offsetsTopic])))
      } catch (error) {
        if (attempts >= this.settings.brokers.length || kindOf(error) !== 'unreachable') throw error
      }
    }
  }

  close(): void {
    this.coordinator.close()
    this.cluster.close()
  }
}

/** Obtains the internal Cluster object of kafkajs. kafkajs passes that object only to a consumer's assigners. */
function clusterOf({ brokers, ssl, sasl, timeoutMs }: ClusterSettings, groupId: string): KafkaJSCluster {
  const { Kafka, logLevel, PartitionAssigners } = loadKafkajs()
  const kafka = new Kafka({
    clientId: 'kafkajs-sticky-assignor',
    brokers: [...brokers],
    ...(ssl ? { ssl } : {}),
    ...(sasl ? { sasl } : {}),
    connectionTimeout: timeoutMs / 6,
    requestTimeout: timeoutMs,
    logLevel: logLevel.NOTHING,
  })
  let cluster: unknown
  const capture: PartitionAssigner = config => {
    cluster = config.cluster
    return PartitionAssigners.roundRobin(config)
  }
  kafka.consumer({ groupId, partitionAssigners: [capture], allowAutoTopicCreation: false })
  return cluster as KafkaJSCluster
}

/** Loads kafkajs on demand, so that commands without a broker work if it is not installed. */
function loadKafkajs(): typeof import('kafkajs') {
  try {
    return require('kafkajs') as typeof import('kafkajs')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'MODULE_NOT_FOUND') throw error
    const message = 'kafkajs is not installed beside this package; npm install kafkajs'
    throw new CommandError('STICKY_ERR_NO_KAFKAJS', message)
  }
}
