import { spawn, spawnSync } from 'node:child_process'
import { existsSync, readdirSync, statSync } from 'node:fs'
import { constants, setPriority } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

export const root = join(dirname(fileURLToPath(import.meta.url)), '../..')

/**
 * Runs a program and resolves to its exit status, or to 1 if a signal killed it. With `buffered`, the program's
 * output is printed only when it exits, so that the output of parallel programs is not mixed. With `whenIdle`, the
 * program runs at the lowest CPU priority.
 */
export function run(command, args, { env = {}, buffered = false, whenIdle = false } = {}) {
  return new Promise(resolve => {
    const stdio = buffered ? ['ignore', 'pipe', 'pipe'] : 'inherit'
    const child = spawn(command, args, { cwd: root, stdio, env: { ...process.env, ...env } })
    if (whenIdle && child.pid) setPriority(child.pid, constants.priority.PRIORITY_LOW)
    const chunks = []
    for (const stream of [child.stdout, child.stderr]) stream?.on('data', data => chunks.push(data))
    child.once('error', error => {
      console.error(`${command}: ${error.message}`)
      resolve(127)
    })
    child.once('close', code => {
      process.stdout.write(Buffer.concat(chunks))
      resolve(code ?? 1)
    })
  })
}

/** Runs a program and returns its stdout. Returns undefined if the program is missing, fails or times out. */
export function output(command, args, { timeout = 20_000 } = {}) {
  const { status, stdout } = spawnSync(command, args, { cwd: root, encoding: 'utf8', timeout })
  return status === 0 ? stdout.trim() : undefined
}

export const seconds = since => `${((Date.now() - since) / 1000).toFixed(1)} s`

/** Installs the packages of the lock file if they are missing, or were installed before the lock file last changed. */
export async function ensurePackages() {
  const installed = join(root, 'node_modules/.package-lock.json')
  const missing = !existsSync(installed)
  if (!missing && statSync(installed).mtimeMs >= statSync(join(root, 'package-lock.json')).mtimeMs) return
  const start = Date.now()
  console.log(`npm ci, because the packages are ${missing ? 'not installed' : 'older than package-lock.json'}`)
  const status = await run('npm', ['ci', '--no-audit', '--no-fund', '--loglevel=error'])
  if (status !== 0) process.exit(status)
  console.log(`packages installed in ${seconds(start)}`)
}

/** Builds the package only if `dist` is missing or outdated: a build deletes `dist`, which parallel programs may be loading. */
export async function ensureBuild() {
  const sources = ['src', ...readdirSync(join(root, 'src'), { recursive: true }).map(file => join('src', file))]
  const built = join(root, 'dist/index.js')
  const newest = Math.max(
    ...[...sources, 'package.json', 'tsconfig.json', 'tsconfig.build.json', 'scripts/build.mjs'].map(
      file => statSync(join(root, file)).mtimeMs,
    ),
  )
  if (existsSync(built) && statSync(built).mtimeMs > newest) return
  const status = await run(process.execPath, ['scripts/build.mjs'])
  if (status !== 0) process.exit(status)
}
