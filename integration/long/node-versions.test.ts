import { join } from 'node:path'
import { test } from '@jest/globals'
import { installed } from '../../test/support/cache'
import { kafkajsMember } from '../../test/support/member-process'
import { installNodeRelease, nodeReleases } from '../../test/support/node-releases'
import { startGroup } from '../../test/support/shared-kafka'

const others = Object.values(nodeReleases).filter(version => version !== process.versions.node)

test.each(others)('members join and leave on Node %s', async version => {
  const command = [await installNodeRelease(version), kafkajsMember()]
  const group = await startGroup({ topics: { [`node-${version}`]: 6 } })
  await group.addWith('a', {}, command)
  await group.visit({}, command)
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
