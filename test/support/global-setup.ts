import { engine, type KafkaOptions, type RunningKafka, startKafka } from './kafka'
import { fewThreads } from './kafka/properties'
import { type BuildStandIn, KafkaUnavailable } from './kafka/types'
import { nodeImage } from './node-releases'
import { isKnown, recordAttempt } from './tools'

/** KIP-848 groups take their timeouts from the broker. By default, a killed member would take 45 s to expire. */
const properties = {
  ...fewThreads,
  'group.consumer.session.timeout.ms': '6000',
  'group.consumer.min.session.timeout.ms': '6000',
  'group.consumer.heartbeat.interval.ms': '500',
  'group.consumer.min.heartbeat.interval.ms': '500',
}

/**
 * Starts the broker that all integration tests share, and tells child processes of it. The broker needs no teardown:
 * watchdog.ts removes it when this process exits.
 */
export async function startSharedKafka(
  options: Pick<KafkaOptions, 'buildStandIn' | 'installJava'> = {},
): Promise<RunningKafka> {
  const kafka = await startKafka({ properties, announce: true, ...options })
  const { brokers, network, whyNoContainer } = kafka
  process.env.STICKY_TEST_SHARED_KAFKA = JSON.stringify({ brokers, network })
  process.env.STICKY_TEST_BROKER = network ? 'container' : 'process'
  if (network) process.env.KAFKA_IMAGE = network.image
  recordAttempt('Kafka')
  recordAttempt('Docker', whyNoContainer)
  if (network) await findNodeImage(options.buildStandIn)
  return kafka
}

async function findNodeImage(buildStandIn?: BuildStandIn): Promise<void> {
  try {
    process.env.NODE_IMAGE = await engine().findImage(nodeImage, buildStandIn)
  } catch (error) {
    if (!(error instanceof KafkaUnavailable)) throw error
    recordAttempt('Docker', error)
  }
}

/** `verify` has started the broker already, or found that there is none. jest by itself fails without a broker. */
export default async function globalSetup(): Promise<void> {
  if (!isKnown('Kafka')) await startSharedKafka()
}
