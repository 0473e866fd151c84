import { test } from '@jest/globals'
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
