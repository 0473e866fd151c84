import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { type BuildOptions, build } from 'esbuild'
import { kafkajsMember, type MemberProcess } from '../../test/support/member-process'
import { startGroup } from '../../test/support/shared-kafka'
import { temporaryDirectory } from '../../test/support/watchdog'

/** Bundles a member's program with kafkajs and the package, and returns the command that runs the bundle. */
async function bundle(options: BuildOptions): Promise<string[]> {
  const outfile = join(temporaryDirectory('bundle'), 'bundle.cjs')
  const entryPoints = [kafkajsMember()]
  await build({ entryPoints, bundle: true, platform: 'node', logLevel: 'error', outfile, ...options })
  return [process.execPath, outfile]
}

const fallbacksOf = ({ logs }: MemberProcess) => logs.filter(({ fields }) => fields.event === 'fallback-to-kafkajs')

test('a service that is bundled with kafkajs and minified rebalances cooperatively', async () => {
  const command = await bundle({ minify: true })
  const group = await startGroup({ topics: { bundled: 4 } })
  const member = await group.addWith('a', {}, command)
  await group.visit({}, command)
  expect(fallbacksOf(member)).toEqual([])
})

test('a bundle with mangled property names falls back and consumes, and is not taken for kafkajs 1', async () => {
  const command = await bundle({ mangleProps: /^connectionPoolBuilder$/ })
  const group = await startGroup({ topics: { mangled: 4 } })
  const member = await group.addWith('a', {}, command)
  await group.settled()
  await group.nothingLost()
  expect(fallbacksOf(member)).toMatchObject([{ fields: { reason: 'internals' } }])
})
