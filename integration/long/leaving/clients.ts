/** Command lines of members that use other Node clients, for `Group.addWith`. */
import { delimiter, join } from 'node:path'
import { installed } from '../../../testkit/cache'
import { root } from '../../../testkit/root'

const program = (name: string) => join(root, 'integration/long/leaving', name)
/** @platformatic/kafka needs Node 22.22 or newer. */
const node22 = () => installed('node', '22.23.3')

export async function platformatic(): Promise<string[]> {
  return [join(await node22(), 'bin/node'), program('platformatic-member.mjs')]
}

/**
 * @confluentinc/kafka-javascript downloads its binary from GitHub. If that fails, it compiles for minutes. The
 * variables make it use this machine's libraries and the headers in Node's npm package instead of downloading them.
 */
export async function confluent(): Promise<string[]> {
  const node = await node22()
  const client = await installed('@confluentinc/kafka-javascript', '1.11.1', {
    PATH: [join(node, 'bin'), process.env.PATH].join(delimiter),
    CKJS_LINKING: 'dynamic',
    npm_config_nodedir: join(node, `node_modules/node-${process.platform}-${process.arch}`),
  })
  return [join(node, 'bin/node'), program('confluent-member.mjs'), client]
}
