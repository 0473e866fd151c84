import { askUntil } from '../broker-view'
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
  // The first request makes a new cluster create __consumer_offsets. If a consumer sent it, that would take so long on
  // a busy machine that stock kafkajs runs out of retries.
  if (!options.properties?.['listener.security.protocol.map'])
    await askUntil(kafka, 'that groups have a coordinator', admin => admin.describeGroups(['nobody']))
  return kafka
}
