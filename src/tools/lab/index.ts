/** The `lab` command: serves the page that compares strategies, and the page that shows a live group. */

import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type Command, CommandError, integerFlag, invalidFlag, parseFlags, UsageError, write } from '../command'
import { connectionFlags, connectionHelp, connectionSettings } from '../connection-flags'
import { GroupPoller } from './poller'
import { serve, urlOf } from './server'

const help = `Usage: kafkajs-sticky-assignor lab [--host ADDRESS] [--port NUMBER]
       kafkajs-sticky-assignor lab --brokers host:port,… --group ID [options]

Serves a page that compares assignment strategies, until you press Ctrl-C. With --group, the first page shows that live
group, read-only, and the comparison is at /lab.

Options:
  --host ADDRESS            the address to listen on; default: 127.0.0.1. There is no password, so anyone who can reach
                            this address sees the group
  --port NUMBER             the port to listen on; default: any free port
  --group ID                the group to watch
  --interval MS             how often to poll the group; default: 1000
  --help                    show this text

${connectionHelp}`

const options = {
  ...connectionFlags,
  host: { type: 'string', default: '127.0.0.1' },
  port: { type: 'string', default: '0' },
  interval: { type: 'string' },
} as const

/** The folder of HTML files that `npm run build` writes. The path works from both src/tools/lab and dist/tools/lab. */
const builtPages = join(__dirname, '../../../lab/dist')

export const labCommand: Command = {
  summary: 'serve a page that compares strategies or shows a live group',
  help,
  async run(args, io) {
    const values = parseFlags(args, options)
    const { host, group, brokers, config, interval } = values
    if (host === '') throw invalidFlag('--host', 'an address or a host name')
    const port = integerFlag('--port', 'a number', values.port, 0, 65_535)
    const intervalMs = integerFlag('--interval', 'milliseconds', interval ?? '1000', 100, 9_999_999)
    if (!group && (group ?? brokers ?? config ?? interval) !== undefined)
      throw new UsageError('--group is missing: name the group to watch')
    const poller = group ? new GroupPoller(await connectionSettings(values), intervalMs) : undefined
    const pages = { '/': await readPage(poller ? 'live.html' : 'index.html'), '/lab': await readPage('index.html') }
    try {
      // Read the group once before serving, so that a wrong broker address or group id ends the command with an error.
      await poller?.poll()
      const server = await serve({ pages, poller, host, port })
      await write(io.stdout, `The lab is at ${urlOf(server)} (Ctrl-C ends it)\n`)
      await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')])
      server.close()
      server.closeAllConnections()
      return 0
    } finally {
      poller?.close()
    }
  },
}

const readPage = (name: string): Promise<Buffer> =>
  readFile(join(builtPages, name)).catch(() => {
    throw new CommandError('STICKY_ERR_FILE', `${name} is missing in ${builtPages}: run npm run build`)
  })
