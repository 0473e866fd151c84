/**
 * Each function installs what another Node Kafka client needs, and returns the command line of a test member that uses that
 * client. Tests pass the command line to `Group.addWith`.
 */
import { delimiter, join } from 'node:path'
import { installed } from '../../../test/support/cache'
import { compile } from '../../../test/support/compile'

const program = (name: string) => compile(`integration/long/leaving/${name}`)
/** Installs Node 22 and returns its folder. These members run on it, because @platformatic/kafka needs Node 22.22 or newer. */
const node22 = () => installed('node', '22.23.3')

/** Only the consumer benchmark uses this client, so it has no test member. */
export async function platformatic(): Promise<string[]> {
  return [join(await node22(), 'bin/node'), '', await installed('@platformatic/kafka', '2.15.0')]
}

export async function confluent(): Promise<string[]> {
  const node = await node22()
  // The installation compiles a native binary if it cannot download one from GitHub. These environment variables let it compile
  // offline, with this machine's libraries and the headers in the npm package of Node 22.
  const client = await installed('@confluentinc/kafka-javascript', '1.11.1', {
    PATH: [join(node, 'bin'), process.env.PATH].join(delimiter),
    CKJS_LINKING: 'dynamic',
    npm_config_nodedir: join(node, `node_modules/node-${process.platform}-${process.arch}`),
  })
  return [join(node, 'bin/node'), program('confluent-member.ts'), client]
}
