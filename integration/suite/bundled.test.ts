import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { build } from 'esbuild'
import { kafkajsMember } from '../../test/support/member-process'
import { startGroup } from '../../test/support/shared-kafka'
import { temporaryDirectory } from '../../test/support/watchdog'

test('a service that is bundled with kafkajs and minified rebalances cooperatively', async () => {
  const outfile = join(temporaryDirectory('bundle'), 'bundle.cjs')
  const entryPoints = [kafkajsMember()]
  await build({ entryPoints, bundle: true, minify: true, platform: 'node', logLevel: 'error', outfile })
  const group = await startGroup({ topics: { bundled: 4 } })
  const { logs } = await group.addWith('a', {}, [process.execPath, outfile])
  await group.visit({}, [process.execPath, outfile])
  expect(logs.filter(({ fields }) => fields.event === 'fallback-to-kafkajs')).toEqual([])
})
