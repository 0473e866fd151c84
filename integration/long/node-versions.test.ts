import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { installed } from '../../test/support/cache'
import { kafkajsMember } from '../../test/support/member-process'
import { installNodeRelease, nodeReleases } from '../../test/support/node-releases'
import { root } from '../../test/support/root'
import { startGroup } from '../../test/support/shared-kafka'

const others = Object.values(nodeReleases).filter(version => version !== process.versions.node)

test.each(others)('members join and leave on Node %s', async version => {
  const command = [await installNodeRelease(version), kafkajsMember()]
  const group = await startGroup({ topics: { [`node-${version}`]: 6 } })
  await group.addWith('a', {}, command)
  await group.visit({}, command)
})

/** Prints the kind of the error with which kafkajs fails at a server that sends the TLS alert of the given number. */
const meetsAlert = `
  const alert = Buffer.of(21, 3, 3, 0, 2, 2, Number(process.argv[1]))
  const server = net.createServer(client => client.once('data', () => client.end(alert)))
  server.listen(0, '127.0.0.1', async () => {
    const brokers = ['127.0.0.1:' + server.address().port]
    const options = { brokers, ssl: true, connectionTimeout: 60_000, logLevel: 0, retry: { retries: 0 } }
    const error = await new (require('kafkajs').Kafka)(options).admin().connect().catch(error => error)
    console.log(require('./dist/cluster/failures').kindOf(error.cause ?? error))
    process.exit()
  })`
const refusals = { handshake_failure: 40, bad_certificate: 42, unknown_ca: 48, access_denied: 49 }

// The codes of these errors are made from OpenSSL's texts, which change between its versions.
test.each(Object.values(nodeReleases))('TLS alerts that refuse a client count as denials on Node %s', async version => {
  const node = await installNodeRelease(version)
  for (const [name, alert] of Object.entries(refusals)) {
    const kind = execFileSync(node, ['-e', meetsAlert, String(alert)], { cwd: root, encoding: 'utf8' }).trim()
    expect({ name, kind }).toEqual({ name, kind: 'denied' })
  }
})

const { platform, arch } = process
/** Each runtime's own package with its program for this machine, and the arguments before a script. */
const runtimes = {
  Bun: [`@oven/bun-${platform}-${arch === 'arm64' ? 'aarch64' : arch}`, '1.3.14', 'bin/bun', []],
  Deno: [
    `@deno/${platform}-${arch}${platform === 'linux' ? '-glibc' : ''}`,
    '2.5.7',
    'deno',
    // Outside node_modules, Deno needs this flag to take the build for CommonJS.
    ['run', '--allow-all', '--unstable-detect-cjs'],
  ],
} as const

// Their monotonic clocks begin with each process, so the ledger could not compare the times of two members.
test.each(Object.entries(runtimes))(
  'a member reads each record once on %s',
  async (name, [bundle, version, file, flags]) => {
    const command = [join(await installed(bundle, version), file), ...flags, kafkajsMember()]
    const group = await startGroup({ topics: { [name]: 6 } })
    await group.addWith('a', {}, command)
    await group.settled()
    await group.everyRecordOnce()
  },
)
