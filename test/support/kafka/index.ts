import { Kafka, logLevel } from 'kafkajs'
import { until } from '../wait'
import { type Choice, chooseKafka, containers } from './choose'
import { startProcessKafka } from './process'
import { type KafkaOptions, KafkaUnavailable, type RunningKafka } from './types'

export type { KafkaAddress, KafkaNode, KafkaOptions, RunningKafka } from './types'

/**
 * Starts a Kafka cluster. `choice` selects containers or processes; by default `chooseKafka()` decides. Then waits until consumer
 * groups have a coordinator. That wait is skipped with TLS or SASL listeners, because this function has no credentials.
 *
 * @throws KafkaUnavailable if there is neither a container engine with an image, nor Java and Maven.
 */
export async function startKafka(options: KafkaOptions = {}, choice?: Choice): Promise<RunningKafka> {
  const { image, why } = choice ?? (await chooseKafka())
  const starting = image ? containers().startContainerKafka(image, options) : startProcessKafka(options)
  const kafka = await starting.catch(error => {
    if (!(error instanceof KafkaUnavailable)) throw error
    throw new KafkaUnavailable(`No Kafka can run here. Not in a container: ${why}. Not as a process: ${error.message}.`)
  })
  if (!options.properties?.['listener.security.protocol.map']) await coordinatorReady(kafka.brokers)
  return kafka
}

/**
 * Makes a new cluster create __consumer_offsets, and waits until groups have a coordinator. Otherwise the first consumer would
 * trigger the creation, which on a busy machine takes so long that stock kafkajs runs out of retries.
 */
async function coordinatorReady(brokers: string[]): Promise<void> {
  const admin = new Kafka({ brokers, logLevel: logLevel.NOTHING, retry: { retries: 0 } }).admin()
  // Each partition of __consumer_offsets becomes ready separately, and a group id hashes to one partition. Describing ten
  // made-up groups therefore checks most of the five partitions that a test cluster has.
  const groupIds = Array.from({ length: 10 }, (_, i) => `nobody-${i}`)
  await until('that groups have a coordinator', async () => {
    await admin.connect()
    return admin.describeGroups(groupIds)
  }).finally(() => admin.disconnect())
}
