/** Decides whether Kafka runs in containers or as processes on this machine. */
import { KafkaUnavailable } from './types'

export interface Choice {
  kind: 'container' | 'process'
  image?: string
  why: string
}

/** Returns the module container.ts. It is loaded only when needed, because its import of testcontainers takes a second. */
export const containers = () => require('./container') as typeof import('./container')

export function describeChoice({ kind, image, why }: Choice): string {
  return `${kind === 'container' ? `containers of ${image}` : 'processes of this machine'}: ${why}`
}

/** Prefers containers if a container engine has a Kafka image. KAFKA_BROKER overrides the choice, and KAFKA_IMAGE the image. */
export async function chooseKafka(): Promise<Choice> {
  const wanted = process.env.KAFKA_BROKER
  if (wanted === 'process') return { kind: 'process', why: 'KAFKA_BROKER says so' }
  if (wanted !== undefined && wanted !== 'container')
    throw new KafkaUnavailable(`KAFKA_BROKER must be container or process, not ${wanted}`)
  const choice = await preferContainers()
  if (wanted && choice.kind !== wanted) throw new KafkaUnavailable(`KAFKA_BROKER=container, but ${choice.why}`)
  return choice
}

async function preferContainers(): Promise<Choice> {
  const { DOCKER_HOST, KAFKA_IMAGE } = process.env
  const { docker, findImage } = containers()
  if (!(await docker().catch(() => false)))
    return { kind: 'process', why: `no container engine responds${DOCKER_HOST ? ` at ${DOCKER_HOST}` : ''}` }
  // localhost/kafka is a substitute for the official image. .ci/images/build.sh builds it where no registry can be reached.
  const images = KAFKA_IMAGE ? [KAFKA_IMAGE] : ['apache/kafka:4.3.1', 'localhost/kafka:4.3.1']
  const image = await findImage(images)
  const unavailable = `the container engine cannot pull ${images[0]}`
  if (!image) return { kind: 'process', why: unavailable }
  return { kind: 'container', image, why: image === images[0] ? 'a container engine has that image' : unavailable }
}
