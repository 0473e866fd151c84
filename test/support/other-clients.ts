/** Installs the Kafka clients that people use instead of kafkajs into the cache. They are no development dependencies. */
import { delimiter, dirname } from 'node:path'
import { installed, run } from './cache'
import { compile } from './compile'
import { downloadEnvironment } from './environment.cjs'
import { installNodeRelease, nodeReleases } from './node-releases'

/** Platformatic's client needs Node 22, and Confluent's is compiled for it. */
export const versions = { node: nodeReleases[22], confluent: '1.11.1', platformatic: '2.20.0', kafkaTs: '1.5.0' }

/** Returns the path of the `node` program that runs the other clients. */
export const installNode = () => installNodeRelease(versions.node)

/** Returns the folder of Platformatic's client. */
export const installPlatformatic = () => installed('@platformatic/kafka', versions.platformatic)

/** Returns the folder of kafka-ts. */
export const installKafkaTs = () => installed('kafka-ts', versions.kafkaTs)

/** Returns the folder of Confluent's client. */
export async function installConfluent(): Promise<string> {
  const bin = dirname(await installNode())
  // The installation compiles a native binary if it cannot download one from GitHub. These environment variables let it
  // compile offline, with this machine's libraries and the headers in the npm package of Node 22.
  const env = {
    ...downloadEnvironment(),
    PATH: [bin, process.env.PATH].join(delimiter),
    CKJS_LINKING: 'dynamic',
    npm_config_nodedir: dirname(bin),
  }
  return installed('@confluentinc/kafka-javascript', versions.confluent, cwd =>
    run('npm', ['run', 'install'], { cwd, env, maxBuffer: 1e9 }),
  )
}

/** Returns the command line of a member that uses Confluent's client. */
export async function confluentMember(): Promise<string[]> {
  return [await installNode(), compile('test/support/member/confluent.ts'), await installConfluent()]
}
