import { askUntil } from '../broker-view'
import { withProgress } from '../wait'
import { startProcessKafka } from './process'
import { type KafkaOptions, KafkaUnavailable, type RunningKafka } from './types'

export type { KafkaAddress, KafkaNode, KafkaOptions, RunningKafka } from './types'

// These modules are loaded on demand, because their import of testcontainers takes a second.
export const engine = () => require('./engine') as typeof import('./engine')
const containers = () => require('./container') as typeof import('./container')

/** The broker's image, and the stand-in that .ci/images/build.sh builds where no registry can be reached. */
export const kafkaImage = { official: 'apache/kafka:4.3.1', standIn: 'localhost/kafka:4.3.1' }

/**
 * Starts a Kafka cluster: in containers if a container engine has a Kafka image, else as processes. STICKY_TEST_BROKER
 * overrides that choice, and KAFKA_IMAGE the image.
 *
 * @throws KafkaUnavailable if there is neither a container engine with an image, nor Java and Maven.
 */
export async function startKafka(options: KafkaOptions = {}): Promise<RunningKafka> {
  const wanted = options.asProcesses ? 'process' : process.env.STICKY_TEST_BROKER
  if (wanted && wanted !== 'container' && wanted !== 'process')
    throw new KafkaUnavailable(`STICKY_TEST_BROKER must be container or process, not ${wanted}`)
  const { image, why } = wanted === 'process' ? { why: 'STICKY_TEST_BROKER says so' } : await chooseImage()
  if (wanted === 'container' && !image) throw new KafkaUnavailable(`STICKY_TEST_BROKER=container, but ${why}`)
  if (options.announce)
    console.log(`Kafka in ${image ? `containers of ${image}` : 'processes of this machine'}: ${why}`)
  const starting = image ? containers().startContainerKafka(image, options) : startProcessKafka(options)
  const kafka = await withProgress('starting Kafka', starting).catch(error => {
    if (!(error instanceof KafkaUnavailable) || options.asProcesses) throw error
    throw new KafkaUnavailable(`No Kafka can run here. Not in a container: ${why}. Not as a process: ${error.message}.`)
  })
  // The first request makes a new cluster create __consumer_offsets. If a consumer sent it, that would take so long on
  // a busy machine that stock kafkajs runs out of retries. With TLS or SASL, this function lacks the credentials.
  if (!options.properties?.['listener.security.protocol.map'])
    await askUntil(kafka, 'that groups have a coordinator', admin => admin.describeGroups(['nobody']))
  return kafka
}

async function chooseImage(): Promise<{ image?: string | undefined; why: string }> {
  const { docker, findImage } = engine()
  const failure = await docker().then(
    () => undefined,
    (error: Error) => error,
  )
  if (failure) return { why: failure.message }
  const { KAFKA_IMAGE } = process.env
  const images = KAFKA_IMAGE ? [KAFKA_IMAGE] : [kafkaImage.official, kafkaImage.standIn]
  const image = await findImage(images)
  const isFirstChoice = image && (KAFKA_IMAGE || image !== kafkaImage.standIn)
  const why = isFirstChoice ? 'a container engine has that image' : `the container engine cannot pull ${images[0]}`
  return { image, why }
}
