// node scripts/main.mjs PROGRAM.ts …: installs what is missing, builds, and calls the program's `main(argv)`, which
// returns the exit status. No SIGINT handler is needed: the test kit's watchdog removes whatever the program started.
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { ensureBuild, ensurePackages, root } from './lib/run.mjs'

const [program, ...args] = process.argv.slice(2)
await ensurePackages()
await ensureBuild()

// Node 20 cannot run TypeScript, so the program is bundled. esbuild is imported here, after the packages are installed.
const { build } = await import('esbuild')
const outfile = join(root, '.cache/scripts', `${program.replaceAll('/', '-')}.cjs`)
await build({
  entryPoints: [join(root, program)],
  outfile,
  bundle: true,
  packages: 'external',
  platform: 'node',
  target: 'node20',
  sourcemap: 'inline',
})
process.setSourceMapsEnabled(true)
try {
  process.exitCode = await createRequire(outfile)(outfile).main(args)
} catch (error) {
  console.error(error?.name === 'KafkaUnavailable' ? error.message : error)
  process.exitCode = 1
}
