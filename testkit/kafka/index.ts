import { Kafka, logLevel } from 'kafkajs'
import { until } from '../wait'
import { type Choice, chooseKafka, containers } from './choose'
import { startProcessKafka } from './process'
import { type KafkaOptions, KafkaUnavailable, type RunningKafka } from './types'

export type { KafkaAddress, KafkaNode, KafkaOptions, RunningKafka } from './types'

/**
 * Starts a Kafka, by default in the way that suits this machine. Unless its listeners are secured, this waits until
 * groups have a coordinator. If the start fails, the watchdog removes what is left.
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
 * Waits until groups have a coordinator. A new cluster creates __consumer_offsets on first use, and on a busy machine
 * that takes longer than a stock consumer keeps retrying.
 */
async function coordinatorReady(brokers: string[]): Promise<void> {
  const admin = new Kafka({ brokers, logLevel: logLevel.NOTHING, retry: { retries: 0 } }).admin()
  // These are enough group ids to reach most partitions of __consumer_offsets.
  const groupIds = Array.from({ length: 10 }, (_, i) => `nobody-${i}`)
  await until('that groups have a coordinator', async () => {
    await admin.connect()
    return admin.describeGroups(groupIds)
  }).finally(() => admin.disconnect())
}
