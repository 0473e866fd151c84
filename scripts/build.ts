// `npm run build` compiles src into dist, and the pages of the `lab` command into lab/dist. Without `--force` it leaves
// alone what is up to date, because programs that are running may be loading it. `--maps` adds source maps to dist.
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { buildSync } from 'esbuild'
import { root } from '../test/support/root'
import { runMain } from '../test/support/run-main'
import { run, tsc } from './run'

const dist = join(root, 'dist')
const filesIn = (folder: string) => [
  folder,
  ...readdirSync(join(root, folder), { recursive: true }).map(file => join(folder, String(file))),
]
const changedAt = (file: string) => statSync(join(root, file)).mtimeMs
const isOutdated = (built: string, sources: string[]) =>
  !existsSync(join(root, built)) || sources.some(file => changedAt(file) > changedAt(built))

async function buildPackage(flags: string[]): Promise<number> {
  // Delete dist first, so that the compiled output of a source file that no longer exists is never published.
  rmSync(dist, { recursive: true, force: true })
  const status = await run(process.execPath, [tsc, '-p', 'tsconfig.build.json', ...flags])
  // The output of a failed compilation must not pass for up to date.
  if (status !== 0) rmSync(dist, { recursive: true, force: true })
  else chmodSync(join(dist, 'tools/main.js'), 0o755)
  return status
}

/** Makes one HTML file of a page, with its scripts and styles inlined. */
function buildPage(name: string, entry: string): void {
  const html = readFileSync(join(root, 'lab/page.html'), 'utf8').replace('<!-- bundle -->', () => {
    const options = { bundle: true, minify: true, format: 'esm', target: 'es2022', outdir: 'dist' } as const
    // Node's modules are imported only by files of src that the pages reach but do not use, and that esbuild drops.
    const { outputFiles } = buildSync({ ...options, external: ['node:*'], entryPoints: [entry], write: false })
    const inlined = outputFiles.map(({ path, text }) =>
      path.endsWith('.css') ? `<style>${text}</style>` : `<script type="module">${text}</script>`,
    )
    // The bundle contains Preact, whose licence requires this notice in every copy.
    const licence = readFileSync(join(root, 'node_modules/preact/LICENSE'), 'utf8')
    return `<!-- This page includes Preact.\n\n${licence}-->${inlined.join('')}`
  })
  mkdirSync(join(root, 'lab/dist'), { recursive: true })
  writeFileSync(join(root, 'lab/dist', name), html)
}

runMain(async args => {
  const force = args.includes('--force')
  const sources = [...filesIn('src'), 'package.json', 'tsconfig.json', 'tsconfig.build.json', 'scripts/build.ts']
  if (force || isOutdated('dist/index.js', sources)) {
    const status = await buildPackage(args.includes('--maps') ? ['--sourceMap'] : [])
    if (status !== 0) return status
  }
  const ofPages = [...sources, ...filesIn('lab').filter(file => !file.startsWith(join('lab', 'dist')))]
  for (const [page, entry] of Object.entries({ 'index.html': 'main.tsx', 'live.html': 'live.tsx' }))
    if (force || isOutdated(`lab/dist/${page}`, ofPages)) buildPage(page, join(root, 'lab/view', entry))
  return 0
})
