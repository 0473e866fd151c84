import { javaMember, javaMissing } from './java-member'
import { engine, startKafka } from './kafka'
import { fewThreads } from './kafka/properties'
import { nodeImage } from './node-releases'
import { installExample } from './program'
import { findPostgres } from './tools'

/** KIP-848 groups take their timeouts from the broker. By default, a killed member would take 45 s to expire. */
const properties = {
  ...fewThreads,
  'group.consumer.session.timeout.ms': '6000',
  'group.consumer.min.session.timeout.ms': '6000',
  'group.consumer.heartbeat.interval.ms': '500',
  'group.consumer.min.heartbeat.interval.ms': '500',
}

/** Starts the broker that all integration tests share. It needs no teardown: watchdog.ts removes it when jest exits. */
export default async function globalSetup(): Promise<void> {
  // The jars and the example's packages are fetched here, or else several test files would fetch them at once.
  // If the Java member cannot be built, only the tests that need it fail, when they try again.
  const java = javaMissing || javaMember().catch(() => {})
  const example = findPostgres() && installExample('postgres')
  const [{ brokers, network }] = await Promise.all([startKafka({ properties, announce: true }), java, example])
  process.env.STICKY_TEST_SHARED_KAFKA = JSON.stringify({ brokers, network })
  process.env.STICKY_TEST_BROKER = network ? 'container' : 'process'
  if (!network) return
  const { NODE_IMAGE } = process.env
  const images = NODE_IMAGE ? [NODE_IMAGE] : [nodeImage.official, nodeImage.standIn]
  process.env.NODE_IMAGE = (await engine().findImage(images)) ?? ''
  process.env.KAFKA_IMAGE = network.image
}
