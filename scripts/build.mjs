import { chmodSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { root, run } from './lib/run.mjs'

const dist = join(root, 'dist')

// Delete dist first, so that the compiled output of a source file that no longer exists is never published.
rmSync(dist, { recursive: true, force: true })
const status = await run(process.execPath, ['node_modules/typescript/bin/tsc', '-p', 'tsconfig.build.json'])
if (status !== 0) {
  // Delete the failed compilation's output. Otherwise `ensureBuild` (lib/run.mjs) would think that dist is up to date.
  rmSync(dist, { recursive: true, force: true })
  process.exit(status)
}
chmodSync(join(dist, 'tools/main.js'), 0o755)

const require = createRequire(import.meta.url)
require(dist)
const tools = Object.keys(require.cache).filter(file => file.startsWith(join(dist, 'tools')))
if (tools.length > 0) throw new Error(`the main entry point must not load the command-line tools: ${tools.join(', ')}`)
