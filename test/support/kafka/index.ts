import { askUntil } from '../broker-view'
import { startProcessKafka } from './process'
import { type KafkaOptions, KafkaUnavailable, type RunningKafka } from './types'

export type { KafkaAddress, KafkaNode, KafkaOptions, RunningKafka } from './types'

/** Returns the module container.ts. It is loaded on demand, because its import of testcontainers takes a second. */
export const containers = () => require('./container') as typeof import('./container')

/**
 * Starts a Kafka cluster: in containers if a container engine has a Kafka image, else as processes. KAFKA_BROKER
 * overrides that choice, and KAFKA_IMAGE the image.
 *
 * @throws KafkaUnavailable if there is neither a container engine with an image, nor Java and Maven.
 */
export async function startKafka(options: KafkaOptions = {}): Promise<RunningKafka> {
  const wanted = options.asProcesses ? 'process' : process.env.KAFKA_BROKER
  if (wanted && wanted !== 'container' && wanted !== 'process')
    throw new KafkaUnavailable(`KAFKA_BROKER must be container or process, not ${wanted}`)
  const { image, why } = wanted === 'process' ? { why: 'KAFKA_BROKER says so' } : await chooseImage()
  if (wanted === 'container' && !image) throw new KafkaUnavailable(`KAFKA_BROKER=container, but ${why}`)
  if (options.announce)
    console.log(`Kafka in ${image ? `containers of ${image}` : 'processes of this machine'}: ${why}`)
  const starting = image ? containers().startContainerKafka(image, options) : startProcessKafka(options)
  const kafka = await starting.catch(error => {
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
  const { DOCKER_HOST, KAFKA_IMAGE } = process.env
  const { docker, findImage } = containers()
  if (!(await docker().catch(() => false)))
    return { why: `no container engine responds${DOCKER_HOST ? ` at ${DOCKER_HOST}` : ''}` }
  // localhost/kafka stands in for the official image. .ci/images/build.sh builds it where no registry can be reached.
  const images = KAFKA_IMAGE ? [KAFKA_IMAGE] : ['apache/kafka:4.3.1', 'localhost/kafka:4.3.1']
  const image = await findImage(images)
  const why =
    image === images[0] ? 'a container engine has that image' : `the container engine cannot pull ${images[0]}`
  return { image, why }
}
