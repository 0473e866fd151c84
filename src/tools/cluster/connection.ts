import type { PartitionAssigner } from 'kafkajs'
import { Cluster } from '../../cluster/cluster'
import { kindOf } from '../../cluster/failures'
import type { KafkaJSCluster } from '../../kafkajs/internals'
import { Coordinator } from '../../loop/group/coordinator'
import { Client } from '../../loop/sockets/client'
import { Sockets } from '../../loop/sockets/connection'
import { unguarded } from '../../support/background'
import { within } from '../../support/timing'
import { CommandError } from '../command'
import type { ConnectionSettings } from '../connection-flags'
import { boundedSockets } from './bounded-sockets'
import { clusterError, timeoutAdvice } from './failure'

/** Kafka's internal topic in which coordinators store the state and the committed offsets of groups. */
export const offsetsTopic = '__consumer_offsets'

/**
 * The connection of a command-line tool to the brokers and to one group's coordinator. It uses the same classes as a
 * consumer, so it switches to another broker in the same way when one fails. Its requests never auto-create topics.
 */
export class GroupConnection {
  readonly cluster: Cluster
  readonly coordinator: Coordinator

  /** @throws CommandError if the kafkajs package is not installed. */
  constructor(readonly settings: ConnectionSettings) {
    // A socket is closed if it is silent for a third of the session timeout. A tool has no session, so it passes half
    // of `--timeout`. A hung broker is then dropped after a sixth, which leaves time for the others.
    const client = new Client(clusterOf(settings), () => settings.timeoutMs / 2, unguarded)
    this.cluster = new Cluster(new Sockets(client).connect, settings.timeoutMs)
    this.cluster.open([offsetsTopic])
    this.coordinator = new Coordinator(this.cluster, settings.groupId, unguarded)
    this.coordinator.open(null)
  }

  /**
   * Connects to the cluster if necessary, then calls `work` and returns its result.
   *
   * @param ms the timeout in milliseconds for connecting and `work` together
   * @throws CommandError with a one-line explanation, if connecting or `work` fails or times out.
   */
  async run<Result>(work: () => Promise<Result>, ms = this.settings.timeoutMs): Promise<Result> {
    const { coordinator, settings } = this
    const earlierFailure = coordinator.lastFailure
    const connected = this.bootstrap().then(async () => ({ result: await work() }))
    try {
      const finished = await within(connected, ms)
      if (finished) return finished.result
    } catch (error) {
      const failure = clusterError(error, settings)
      if (failure.code !== 'STICKY_ERR_UNREACHABLE' || this.bootstrapCount === 1) throw failure
      // Only bootstrap() throws connection errors, because later requests are retried until the timeout. bootstrap()
      // tries all bootstrap brokers but throws only the last error, so the message adds that all of them failed.
      throw new CommandError(failure.code, `none of the brokers can be reached; the last one tried: ${failure.message}`)
    }
    const { lastFailure } = coordinator
    const why = lastFailure !== earlierFailure ? `: ${clusterError(lastFailure, settings).message}` : ''
    const advice = ms === settings.timeoutMs && !why.endsWith(timeoutAdvice) ? timeoutAdvice : ''
    const message = `no response for group ${JSON.stringify(settings.groupId)} within ${ms} ms${why}${advice}`
    throw new CommandError('STICKY_ERR_TIMEOUT', message)
  }

  /** Loads the cluster's metadata unless its brokers are known. Gives up after one attempt per bootstrap broker. */
  private async bootstrap(): Promise<void> {
    for (let attempts = 1; this.cluster.brokers.size === 0; attempts++) {
      try {
        return this.cluster.update(await this.cluster.send(null, broker => broker.metadata([offsetsTopic])))
      } catch (error) {
        if (attempts >= this.bootstrapCount || kindOf(error) !== 'unreachable') throw error
      }
    }
  }

  /**
   * The number of bootstrap brokers. If `brokers` is a function, the number is unknown, and 3 is assumed as typical.
   */
  private get bootstrapCount(): number {
    const { brokers } = this.settings.client
    return Array.isArray(brokers) ? brokers.length : 3
  }

  close(): void {
    this.coordinator.close()
    this.cluster.close()
  }
}

/**
 * Creates a kafkajs client and returns its internal Cluster object. kafkajs exposes that object only to the assigners
 * of a consumer, so this function creates a consumer that never connects, with an assigner that captures the object.
 */
function clusterOf({ groupId, client }: ConnectionSettings): KafkaJSCluster {
  const { Kafka, PartitionAssigners } = loadKafkajs()
  let cluster: unknown
  const capture: PartitionAssigner = config => {
    cluster = config.cluster
    return PartitionAssigners.roundRobin(config)
  }
  const kafka = new Kafka({ ...client, socketFactory: client.socketFactory ?? boundedSockets })
  kafka.consumer({ groupId, partitionAssigners: [capture], allowAutoTopicCreation: false })
  return cluster as KafkaJSCluster
}

/** Loads kafkajs only when a command connects, so that `plan` and `lab` also work where kafkajs is not installed. */
export function loadKafkajs(): typeof import('kafkajs') {
  try {
    return require('kafkajs') as typeof import('kafkajs')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'MODULE_NOT_FOUND') throw error
    const message = 'kafkajs is not installed beside this package; npm install kafkajs'
    throw new CommandError('STICKY_ERR_NO_KAFKAJS', message)
  }
}
