import { randomBytes } from 'node:crypto'
import { GenericContainer, Wait } from 'testcontainers'
import { until } from '../wait'
import { removeOnExit } from '../watchdog'
import { docker } from './engine'
import { brokerHeap, shortLivedJvm } from './java'
import { brokerAnswers, freePort } from './ports'
import { commonProperties, kraftProperties } from './properties'
import { type KafkaNode, type KafkaOptions, KafkaUnavailable, type RunningKafka } from './types'

const readyText = 'Kafka Server started'

/** A container with settings of Docker's API that testcontainers has no method for. */
export class Container extends GenericContainer {
  constructor(image: string, hostConfig: GenericContainer['hostConfig']) {
    super(image)
    Object.assign(this.hostConfig, hostConfig)
    this.createOpts.ExposedPorts = Object.fromEntries(
      Object.keys(hostConfig.PortBindings ?? {}).map(port => [port, {}]),
    )
  }
}

/** @throws KafkaUnavailable if the engine refuses to run a container, or if this process cannot reach the brokers. */
export async function startContainerKafka(image: string, options: KafkaOptions): Promise<RunningKafka> {
  const engine = await docker()
  const name = `kafka-${process.pid}-${randomBytes(3).toString('hex')}`
  const labels = { 'kafkajs-sticky-assignor.owner': String(process.pid), 'kafkajs-sticky-assignor.run': name }
  const label = `kafkajs-sticky-assignor.run=${name}`
  removeOnExit('label', label)
  const network = await engine.createNetwork({ Name: name, Labels: labels }).catch(explainRefusal)
  const hosts = Array.from({ length: options.nodes ?? 1 }, (_, i) => `kafka${i + 1}`)
  const controllers = hosts.map(host => `${host}:9093`)

  async function startNode(host: string, id: number): Promise<KafkaNode> {
    const port = options.ports?.[id - 1] ?? (await freePort())
    const environment = toEnvironment({
      ...commonProperties(id, options),
      ...kraftProperties(id, controllers),
      listeners: 'HOST://:9092,NETWORK://:19092,CONTROLLER://:9093',
      'advertised.listeners': `HOST://127.0.0.1:${port},NETWORK://${host}:19092`,
      'listener.security.protocol.map': 'HOST:PLAINTEXT,NETWORK:PLAINTEXT,CONTROLLER:PLAINTEXT',
      'inter.broker.listener.name': 'NETWORK',
    })
    const jvm = { KAFKA_HEAP_OPTS: brokerHeap.join(' '), KAFKA_JVM_PERFORMANCE_OPTS: shortLivedJvm.join(' ') }
    // The broker has no password, and testcontainers would publish its port on every address.
    const PortBindings = { '9092/tcp': [{ HostIp: '127.0.0.1', HostPort: String(port) }] }
    const container = await new Container(image, { PortBindings })
      .withEnvironment({ ...environment, ...jvm })
      .withNetworkAliases(host)
      .withWaitStrategy(Wait.forLogMessage(readyText))
      .withStartupTimeout(240_000)
      .withLabels(labels)
      .withNetworkMode(name)
      .start()
      .catch(explainRefusal)
    await checkReach(container.getId(), port)
    return { id, address: `127.0.0.1:${port}`, ...(await controlsOf(container.getId())) }
  }

  async function remove(): Promise<void> {
    const containers = await engine.listContainers({ all: true, filters: JSON.stringify({ label: [label] }) })
    await Promise.all(containers.map(({ Id }) => engine.getContainer(Id).remove({ force: true, v: true })))
    await network.remove()
  }

  const nodes = await Promise.all(hosts.map((host, i) => startNode(host, i + 1))).catch(async error => {
    // The caller may go on with another kind of broker, on the same port. If this fails, the watchdog tries again.
    await remove().catch(() => {})
    throw error
  })
  return {
    nodes,
    brokers: nodes.map(node => node.address),
    network: { name, brokers: hosts.map(host => `${host}:19092`), labels, image },
    remove,
  }
}

/** An error with an HTTP status is the engine's answer. Any other error means that the broker itself has failed. */
function explainRefusal(error: Error & { statusCode?: number }): never {
  if (!error.statusCode) throw error
  throw new KafkaUnavailable(`the engine cannot run a container: ${error.message.trim()}`, 'use another engine')
}

/**
 * In a dev container with the host's Docker socket, the broker's port is on the host's loopback, not on ours. A refused
 * connection is tried again for a few seconds, because an engine in a virtual machine forwards ports with a delay.
 */
async function checkReach(containerId: string, port: number): Promise<void> {
  if (await until('that the broker answers', () => brokerAnswers(port), { timeoutMs: 5000 }).catch(() => false)) return
  const container = (await docker()).getContainer(containerId)
  if (!(await container.inspect()).State.Running)
    throw new Error(`The broker has exited:\n${await container.logs({ stdout: true, stderr: true, tail: 20 })}`)
  const problem = `this process cannot reach the broker's container at 127.0.0.1:${port}`
  throw new KafkaUnavailable(problem, "run the command on Docker's host")
}

/** Turns broker properties into the Kafka image's environment variables: `node.id` becomes `KAFKA_NODE_ID`. */
function toEnvironment(properties: Record<string, string>): Record<string, string> {
  const variable = (name: string) => `KAFKA_${name.replaceAll('.', '_').toUpperCase()}`
  return Object.fromEntries(Object.entries(properties).map(([name, value]) => [variable(name), value]))
}

async function controlsOf(containerId: string): Promise<Omit<KafkaNode, 'id' | 'address'>> {
  const container = (await docker()).getContainer(containerId)
  const log = async () => (await container.logs({ stdout: true, stderr: true })).toString()
  return {
    log,
    stop: () => container.stop({ t: 120 }),
    // The broker is paused with SIGSTOP, because `docker pause` can fail while a process of the container is busy.
    pause: () => container.kill({ signal: 'SIGSTOP' }),
    resume: () => container.kill({ signal: 'SIGCONT' }),
    async kill() {
      await container.kill({ signal: 'SIGKILL' }).catch(error => {
        // HTTP status 409 means that the container has stopped already, which is as good as killing it.
        if (error.statusCode !== 409) throw error
      })
      await container.wait()
    },
    async start() {
      await container.start()
      const since = Date.parse((await container.inspect()).State.StartedAt) / 1000
      // Wait for the broker to log its start. Stream the log, because polling it would take CPU time from the broker.
      const stream = await container.logs({ stdout: true, stderr: true, follow: true, since })
      let text = ''
      for await (const chunk of stream) {
        text = text.slice(-2000) + chunk
        if (text.includes(readyText)) return
      }
      throw new Error(`The broker exited while it restarted:\n${text}`)
    },
  }
}
