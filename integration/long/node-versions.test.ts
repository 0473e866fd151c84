import { join } from 'node:path'
import { test } from '@jest/globals'
import { installed } from '../../test/support/cache'
import { kafkajsMember } from '../../test/support/member-process'
import { startGroup } from '../../test/support/shared-kafka'

const others = ['20.20.2', '22.23.3', '24.21.0'].filter(version => version !== process.versions.node)

test.each(others)('members join and leave on Node %s', async version => {
  const command = [join(await installed('node', version), 'bin/node'), kafkajsMember()]
  const group = await startGroup({ topics: { [`node-${version}`]: 6 } })
  await group.addWith('a', {}, command)
  await group.visit({}, command)
})
