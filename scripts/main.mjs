// `node scripts/main.mjs PROGRAM.ts ARGS…` installs missing npm packages, builds the package, and calls the program's exported
// `main(args)`, which returns the exit status.
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { ensureBuild, ensurePackages, root } from './lib/run.mjs'

const [program, ...args] = process.argv.slice(2)
await ensurePackages()
await ensureBuild()

// Node 20 cannot run TypeScript, so esbuild compiles the program into one JavaScript file. esbuild is imported dynamically,
// because on a fresh clone it is installed only by `ensurePackages()` above.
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
