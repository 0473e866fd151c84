import { randomBytes } from 'node:crypto'
import type { Readable } from 'node:stream'
import { GenericContainer, Wait } from 'testcontainers'
import { seconds, until } from '../wait'
import { removeOnExit } from '../watchdog'
import { docker } from './engine'
import { brokerHeap, shortLivedJvm } from './java'
import { accepts, freePort } from './ports'
import { commonProperties, kraftProperties } from './properties'
import { attemptStart, endOfLog, firstAnswer, portDelay } from './startup'
import { type KafkaNode, type KafkaOptions, KafkaUnavailable, type RunningKafka } from './types'

const readyText = 'Kafka Server started'
const startTimeoutMs = 240_000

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

/** @throws KafkaUnavailable if the engine refuses a container, or if a broker fails before its first answer. */
export async function startContainerKafka(image: string, options: KafkaOptions): Promise<RunningKafka> {
  const engine = await docker()
  const name = `kafka-${process.pid}-${randomBytes(3).toString('hex')}`
  const labels = { 'kafkajs-sticky-assignor.owner': String(process.pid), 'kafkajs-sticky-assignor.run': name }
  const label = `kafkajs-sticky-assignor.run=${name}`
  removeOnExit('label', label)
  const network = await engine.createNetwork({ Name: name, Labels: labels }).catch(({ message }) => {
    throw new KafkaUnavailable(`the engine cannot create a network: ${message.trim()}`, 'use another engine')
  })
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
    const container = new Container(image, { PortBindings })
      .withName(`${name}-${host}`)
      .withEnvironment({ ...environment, ...jvm })
      .withNetworkAliases(host)
      // If testcontainers waited for the broker, it would remove a container that fails, and the log with it.
      .withWaitStrategy(Wait.forAll([]))
      .withLabels(labels)
      .withNetworkMode(name)
    const { untilStarted, ...controls } = await controlsOf(`${name}-${host}`)
    await attemptStart(controls, 'set KAFKA_IMAGE to an image of Kafka that runs on this machine', async () => {
      await container.start().catch(explainRefusal)
      await untilStarted()
      await checkReach(port)
      await firstAnswer(port)
    })
    return { id, address: `127.0.0.1:${port}`, ...controls }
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

/** The cause can be the engine, or the image, for example one that lacks its own entry point. */
function explainRefusal({ message }: Error): never {
  const remedy = 'use another engine, or set KAFKA_IMAGE to another image'
  throw new KafkaUnavailable(`the engine cannot run the container: ${message.trim()}`, remedy)
}

/** In a dev container with the host's Docker socket, the broker's port is on the host's loopback, not on ours. */
async function checkReach(port: number): Promise<void> {
  await until('that the port is open', () => accepts('127.0.0.1', port), portDelay).catch(() => {
    const problem = `this process cannot reach the broker's container at 127.0.0.1:${port}`
    throw new KafkaUnavailable(problem, "run the command on Docker's host")
  })
}

/** Turns broker properties into the Kafka image's environment variables: `node.id` becomes `KAFKA_NODE_ID`. */
function toEnvironment(properties: Record<string, string>): Record<string, string> {
  const variable = (name: string) => `KAFKA_${name.replaceAll('.', '_').toUpperCase()}`
  return Object.fromEntries(Object.entries(properties).map(([name, value]) => [variable(name), value]))
}

/** Docker's API puts 8 bytes before each piece of a log. The last four are the piece's length. */
function withoutHeaders(log: Buffer): string {
  const pieces: Buffer[] = []
  for (let at = 0; at < log.length; at += 8 + pieces.at(-1)!.length)
    pieces.push(log.subarray(at + 8, at + 8 + log.readUInt32BE(at + 4)))
  return Buffer.concat(pieces).toString()
}

async function controlsOf(containerName: string) {
  const container = (await docker()).getContainer(containerName)
  const log = async () => withoutHeaders(await container.logs({ stdout: true, stderr: true }))

  async function exitStatus() {
    const { Status, ExitCode } = (await container.inspect()).State
    return Status === 'exited' ? ExitCode : undefined
  }

  /**
   * Waits for the broker to log its start. Streams the log, because polling would take CPU time from the broker.
   * @param since from when on to read the log, in seconds since 1970.
   */
  async function untilStarted(since = 0): Promise<void> {
    const stream = (await container.logs({ stdout: true, stderr: true, follow: true, since })) as Readable
    const tooLate = new Error(`the broker has not logged "${readyText}" within ${seconds(startTimeoutMs)}`)
    const timer = setTimeout(() => stream.destroy(tooLate), startTimeoutMs)
    stream.once('close', () => clearTimeout(timer))
    let text = ''
    for await (const chunk of stream) {
      text = text.slice(-2000) + chunk
      if (text.includes(readyText)) return
    }
    // The log ends just before the engine knows the exit status.
    await until('that the container exits', exitStatus, { timeoutMs: 5000 }).catch(() => {
      throw new KafkaUnavailable(
        "the container's log has ended, although the container still runs",
        'use another engine',
      )
    })
    throw new Error(`the broker has exited during its start, and ${endOfLog(await log())}`)
  }

  return {
    log,
    untilStarted,
    exitStatus,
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
      await untilStarted(Date.parse((await container.inspect()).State.StartedAt) / 1000)
    },
  }
}
