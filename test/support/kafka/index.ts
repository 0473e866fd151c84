import { ask } from '../broker-view'
import { hasPackageManager, howToGet } from '../packages'
import { say, Unrecoverable, until, withProgress } from '../wait'
import { startProcessKafka } from './process'
import { isSecured } from './properties'
import { endOfLog, exitOf } from './startup'
import { type Image, type KafkaOptions, KafkaUnavailable, NoBroker, type RunningKafka } from './types'

export type { KafkaAddress, KafkaNode, KafkaOptions, RunningKafka } from './types'

// These modules are loaded on demand, because their import of testcontainers takes a second.
export const engine = () => require('./engine') as typeof import('./engine')
const containers = () => require('./container') as typeof import('./container')

const kafkaImage: Image = {
  kind: 'kafka',
  variable: 'KAFKA_IMAGE',
  official: 'apache/kafka:4.3.1',
  standIn: 'localhost/kafka:4.3.1',
}

/**
 * Starts a Kafka cluster: in containers if those work, else as processes. STICKY_TEST_BROKER overrides that choice, and
 * KAFKA_IMAGE the image. Until the brokers have answered their first request, any failure means that their kind cannot
 * run here. After that, a failure is an ordinary error.
 *
 * @throws NoBroker if neither kind can run, and KafkaUnavailable if the kind that was asked for cannot.
 */
export async function startKafka(options: KafkaOptions = {}): Promise<RunningKafka> {
  const kafka = await startFirstThatWorks(options)
  const { network, whyNoContainer } = kafka
  const where = network ? `containers of ${network.image}` : `processes of this machine: ${whyNoContainer?.message}`
  if (options.announce) console.log(`Kafka in ${where}`)
  if (!isSecured(options)) await untilGroupsHaveCoordinator(kafka)
  return kafka
}

/**
 * The first request about a group makes a new cluster create __consumer_offsets. If a consumer sent it, that would take
 * so long on a busy machine that stock kafkajs runs out of retries.
 */
async function untilGroupsHaveCoordinator(kafka: RunningKafka): Promise<void> {
  const hasCoordinator = async () => {
    for (const node of kafka.nodes) {
      const exit = await exitOf(node)
      if (exit) throw new Unrecoverable(`${exit}, and ${endOfLog(await node.log())}`)
    }
    return ask(kafka, admin => admin.describeGroups(['nobody']))
  }
  await until('that groups have a coordinator', hasCoordinator, { everyMs: 250 })
}

async function startFirstThatWorks(options: KafkaOptions): Promise<RunningKafka> {
  const wanted = options.asProcesses ? 'process' : process.env.STICKY_TEST_BROKER
  if (wanted && wanted !== 'container' && wanted !== 'process')
    throw new KafkaUnavailable(`STICKY_TEST_BROKER must be container or process, not ${wanted}`)
  const demand = options.asProcesses ? 'This broker has to run on Java' : `STICKY_TEST_BROKER=${wanted}`

  let whyNoContainer = new KafkaUnavailable(demand, 'unset STICKY_TEST_BROKER')
  try {
    if (wanted !== 'process') return await inContainers(options)
  } catch (error) {
    if (!(error instanceof KafkaUnavailable)) throw error
    if (wanted) throw new KafkaUnavailable(`${demand}, but ${error.message}`)
    whyNoContainer = error
  }

  try {
    await options.installJava?.()
    return { ...(await withProgress('starting Kafka', startProcessKafka(options))), whyNoContainer }
  } catch (error) {
    if (!(error instanceof KafkaUnavailable)) throw error
    if (!wanted) throw new NoBroker(whyNoContainer, error, howToGetBroker(whyNoContainer, error))
    throw new KafkaUnavailable(
      `${demand}, but ${error.message}\n  To get a broker, ${error.remedy ?? howToGet('Java')}`,
    )
  }
}

/** Names at most one command, and that one last: the one for Java if a package manager can help, else Docker's. */
function howToGetBroker(docker: KafkaUnavailable, java: KafkaUnavailable): string {
  const forJava = java.remedy ?? howToGet('Java')
  if (docker.remedy) return `${docker.remedy}, or ${forJava}`
  return hasPackageManager() && !java.remedy ? forJava : `${forJava}, or ${howToGet('Docker')}`
}

async function inContainers(options: KafkaOptions): Promise<RunningKafka> {
  const image = await engine().findImage(kafkaImage, options.buildStandIn)
  if (options.announce) say(`starting a container of ${image}`)
  return withProgress('starting Kafka', containers().startContainerKafka(image, options))
}
