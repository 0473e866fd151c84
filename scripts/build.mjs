// Compiles src to dist with `tsc`, and keeps only the declarations that can be imported.
import { spawnSync } from 'node:child_process'
import { chmodSync, existsSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = join(dirname(fileURLToPath(import.meta.url)), '..')
const dist = join(root, 'dist')
const filesIn = extension =>
  readdirSync(dist, { recursive: true })
    .filter(file => file.endsWith(extension))
    .map(file => join(dist, file))

// Start empty, so that the output of a deleted source file is never packed.
rmSync(dist, { recursive: true, force: true })
const tsc = spawnSync(process.execPath, [join(root, 'node_modules/typescript/bin/tsc'), '-p', 'tsconfig.build.json'], {
  cwd: root,
  stdio: 'inherit',
})
if (tsc.status !== 0) {
  // `ensureBuild` would take a partial output for a finished build.
  rmSync(dist, { recursive: true, force: true })
  process.exit(tsc.status ?? 1)
}
keepDeclarationsOf(['index', 'planner-entry', 'metrics-entry', 'platformatic-entry'])
chmodSync(join(dist, 'tools/main.js'), 0o755)
checkThatServicesLoadNoTools()

/** Removes the declarations that are not reachable from an entry point, because nobody can import them. */
function keepDeclarationsOf(entries) {
  const reached = new Set()
  const visit = file => {
    if (reached.has(file)) return
    reached.add(file)
    for (const [, path] of readFileSync(file, 'utf8').matchAll(/(?:from |import\()'(\.[^']+)'/g)) {
      const target = join(dirname(file), path)
      visit(existsSync(`${target}.d.ts`) ? `${target}.d.ts` : join(target, 'index.d.ts'))
    }
  }
  for (const entry of entries) visit(join(dist, `${entry}.d.ts`))
  for (const file of filesIn('.d.ts')) if (!reached.has(file)) rmSync(file)
}

function checkThatServicesLoadNoTools() {
  const require = createRequire(import.meta.url)
  require(dist)
  const tools = Object.keys(require.cache).filter(file => file.startsWith(join(dist, 'tools')))
  if (tools.length > 0) throw new Error(`a service loads tools: ${tools.join(', ')}`)
}
