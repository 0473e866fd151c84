/** Builds and runs two brokers that speak Kafka's protocol and share no code with it. Both keep their data in memory. */
import { join } from 'node:path'
import { askUntil } from '../broker-view'
import { cached, contentHash, run } from '../cache'
import { downloadEnvironment } from '../environment.cjs'
import { root } from '../root'
import { spawnWatched } from '../watchdog'
import { freePort } from './ports'
import { KafkaUnavailable, type Quirks, type RunningKafka } from './types'

export type RunningBroker = Omit<RunningKafka, 'nodes'>

const kfakeSource = join(root, 'test/support/kafka/kfake')
const tansuVersion = '0.6.0'

/** Starts three brokers of franz-go's kfake, in the version of kfake/go.mod. It needs Go. */
export async function startKfake(): Promise<RunningBroker> {
  const hash = contentHash(['main.go', 'go.mod'].map(file => join(kfakeSource, file)))
  const folder = await cached(`brokers/kfake-${hash}`, staging =>
    build('go', ['build', '-C', kfakeSource, '-buildvcs=false', '-o', join(staging, 'kfake')]),
  )
  const ports = await Promise.all([freePort(), freePort(), freePort()])
  const quirks: Quirks = { namesSeveralLeaders: true, rebalancesStaticMembers: true }
  return { ...(await start(join(folder, 'kfake'), ports.map(String), ports)), quirks }
}

/** Starts Tansu. It needs Rust's cargo, and the first call compiles for several minutes. */
export async function startTansu(): Promise<RunningBroker> {
  const flags = ['--version', tansuVersion, '--locked', '--debug', '--features', 'dynostore']
  const folder = await cached(`brokers/tansu-${tansuVersion}`, staging =>
    build('cargo', ['install', 'tansu', ...flags, '--root', staging]),
  )
  const port = await freePort()
  const urls = ['--listener-url', '--advertised-listener-url'].flatMap(flag => [flag, `tcp://127.0.0.1:${port}`])
  const args = ['broker', ...urls, '--storage-engine', 'memory://tansu/']
  return start(join(folder, 'bin/tansu'), args, [port])
}

function build(tool: string, args: string[]): Promise<unknown> {
  return run(tool, args, { env: downloadEnvironment(), maxBuffer: 1e9 }).catch(error => {
    throw new KafkaUnavailable(error.code === 'ENOENT' ? `${tool} is missing: it builds the broker` : error.message)
  })
}

async function start(program: string, args: string[], ports: number[]): Promise<RunningBroker> {
  const server = spawnWatched(program, args, { stdio: 'ignore' })
  const brokers = ports.map(port => `127.0.0.1:${port}`)
  await askUntil({ brokers }, `that ${program} responds`, admin => admin.describeCluster())
  return { brokers, remove: async () => void (await server.end('SIGKILL')) }
}
