/** Runs any Kafka release from 2.4 on as processes on 127.0.0.1. */
import { closeSync, openSync, writeFileSync } from 'node:fs'
import { readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { run } from '../cache'
import { say, Unrecoverable, until } from '../wait'
import { spawnWatched, temporaryDirectory, type WatchedProcess } from '../watchdog'
import { brokerHeap, checkJava, fetchJars, shortLivedJvm } from './java'
import { freePort } from './ports'
import { commonProperties, isSecured, kraftProperties } from './properties'
import { attemptStart, endOfLog, firstAnswer } from './startup'
import { type KafkaNode, type KafkaOptions, KafkaUnavailable, type RunningKafka } from './types'

const clusterId = '5L6g3nShT-eMCtK--X86sw'
const remedy = "mend what the broker's log shows, or put another JDK first on PATH"

/** Releases before Kafka 3.3 are run with ZooKeeper, because their KRaft mode was not ready for production. */
export const needsZooKeeper = (version: string): boolean => version.localeCompare('3.3', 'en', { numeric: true }) < 0

/** @throws KafkaUnavailable if Java or Maven is missing, or if a broker fails before its first answer. */
export async function startProcessKafka(options: KafkaOptions): Promise<RunningKafka> {
  const { version, nodes: count = 1 } = options
  checkJava()
  const jvm = [...brokerHeap, ...shortLivedJvm, '-Dlog4j2.level=INFO', '-cp', `${await fetchJars(version)}/*`]
  const directory = temporaryDirectory('kafka')
  const quorumPorts = await Promise.all(Array.from({ length: count }, freePort))
  const controllers = quorumPorts.map(port => `127.0.0.1:${port}`)
  const zooKeeper = version && needsZooKeeper(version) ? zooKeeperServer(jvm, directory, quorumPorts[0]!) : undefined

  async function createNode(quorumPort: number, id: number): Promise<KafkaNode> {
    const address = `127.0.0.1:${options.ports?.[id - 1] ?? (await freePort())}`
    const quorum = zooKeeper
      ? { 'broker.id': id, 'zookeeper.connect': `127.0.0.1:${quorumPorts[0]}` }
      : kraftProperties(id, controllers)
    const config = writeProperties(join(directory, `node-${id}.properties`), {
      ...commonProperties(id, options),
      ...quorum,
      listeners: `PLAINTEXT://${address}${zooKeeper ? '' : `,CONTROLLER://127.0.0.1:${quorumPort}`}`,
      'log.dirs': join(directory, `node-${id}`),
    })
    if (!zooKeeper) await formatStorage(jvm, config)
    // A broker counts as started when `readyText` appears in its log. Every release logs its version at the end of its
    // start, so waiting for the requested version also proves that the right jars were loaded.
    const readyText = version ? `Kafka version: ${version}` : 'Kafka Server started'
    return { id, address, ...javaServer([...jvm, 'kafka.Kafka', config], join(directory, `node-${id}.log`), readyText) }
  }

  const nodes = await Promise.all(quorumPorts.map((port, i) => createNode(port, i + 1)))
  const remove = async () => {
    await Promise.all([zooKeeper, ...nodes].map(server => server?.kill()))
    await rm(directory, { recursive: true, force: true, maxRetries: 5 })
  }
  const start = (node: KafkaNode) =>
    attemptStart(node, remedy, async () => {
      await node.start()
      if (!isSecured(options)) await firstAnswer(Number(node.address.split(':')[1]))
    })
  try {
    await zooKeeper?.start()
    await Promise.all(nodes.map(start))
  } catch (error) {
    await remove()
    throw error
  }
  return { nodes, brokers: nodes.map(node => node.address), remove }
}

async function formatStorage(jvm: string[], config: string): Promise<void> {
  await run('java', [...jvm, 'kafka.tools.StorageTool', 'format', '-t', clusterId, '-c', config]).catch(error => {
    const problem = 'the broker cannot format its storage'
    say(`${problem}, and ${endOfLog(error.stdout + error.stderr)}`)
    throw new KafkaUnavailable(`${problem} (exit status ${error.code ?? error.signal})`, remedy)
  })
}

function zooKeeperServer(jvm: string[], directory: string, clientPort: number) {
  const dataDir = join(directory, 'zookeeper')
  const properties = { clientPortAddress: '127.0.0.1', clientPort, dataDir, 'admin.enableServer': false }
  const args = ['org.apache.zookeeper.server.ZooKeeperServerMain', writeProperties(`${dataDir}.cfg`, properties)]
  return javaServer([...jvm, ...args], `${dataDir}.log`, 'binding to port')
}

function writeProperties(file: string, properties: object): string {
  const lines = Object.entries(properties).map(([name, value]) => `${name}=${value}\n`)
  writeFileSync(file, lines.join(''))
  return file
}

/**
 * Returns the functions that start, stop and pause one Java server (a broker or ZooKeeper). The server logs to a file,
 * because a pipe would fill up and block the server whenever this Node process is too busy to read.
 */
function javaServer(args: string[], logFile: string, readyText: string): Omit<KafkaNode, 'id' | 'address'> {
  let java: WatchedProcess | undefined
  const log = () => readFile(logFile, 'utf8')
  const exitStatus = async () => java?.child.exitCode ?? java?.child.signalCode ?? undefined
  return {
    log,
    exitStatus,
    stop: async () => java?.end('SIGTERM'),
    kill: async () => java?.end('SIGKILL'),
    pause: async () => java?.child.kill('SIGSTOP'),
    resume: async () => java?.child.kill('SIGCONT'),
    async start() {
      const output = openSync(logFile, 'a')
      const oldLength = (await log()).length
      java = spawnWatched('java', args, { stdio: ['ignore', output, output] })
      closeSync(output)
      java.child.unref()
      await until(`"${readyText}" in ${logFile}`, async () => {
        const hasExited = (await exitStatus()) !== undefined
        // The log is gone if another node has failed, and the cluster has been removed.
        const text = (await log().catch(() => '')).slice(oldLength)
        if (hasExited) throw new Unrecoverable(`java has exited, and ${endOfLog(text)}`)
        return text.includes(readyText)
      })
    },
  }
}
