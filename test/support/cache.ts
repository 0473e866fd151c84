/** Keeps downloaded and compiled files in the project's `.cache/` folder, so that later test runs can reuse them. */
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, renameSync } from 'node:fs'
import { basename, join } from 'node:path'
import { promisify } from 'node:util'
import { installFlags, installVariables } from '../../scripts/npm-settings.cjs'
import { downloadEnvironment } from './environment.cjs'
import { root } from './root'
import { say, withProgress } from './wait'
import { removeOnExit } from './watchdog'

export const run = promisify(execFile)

/** The builds that this process has under way. Two builds of one entry would write into the same staging directory. */
const building = new Map<string, Promise<string>>()

/**
 * Returns the directory `.cache/NAME`, and calls `build` to fill it if it is missing. `build` writes into a staging
 * directory that is renamed when complete, so neither Ctrl-C nor a parallel run leaves a half-filled cache entry.
 */
export async function cached(name: string, build: (staging: string) => Promise<unknown>): Promise<string> {
  const directory = join(root, '.cache', name)
  if (existsSync(directory)) return directory
  if (!building.has(name))
    building.set(
      name,
      fill(directory, build).finally(() => building.delete(name)),
    )
  return building.get(name)!
}

async function fill(directory: string, build: (staging: string) => Promise<unknown>): Promise<string> {
  say(`preparing ${directory}`)
  const staging = `${directory}.${process.pid}`
  removeOnExit('directory', staging)
  mkdirSync(staging, { recursive: true })
  await withProgress(`preparing ${basename(directory)}`, build(staging))
  try {
    renameSync(staging, directory)
  } catch (error) {
    if (!existsSync(directory)) throw error
  }
  return directory
}

export function contentHash(files: string[]): string {
  const hash = createHash('sha256')
  for (const file of files) hash.update(readFileSync(file))
  return hash.digest('hex').slice(0, 12)
}

/**
 * Installs an npm package into the cache, and returns the package's folder. No install script runs, because the user's
 * npm may forbid those. If the package needs its script, `complete` can run that in the package's folder.
 */
export async function installed(name: string, version: string, complete?: (folder: string) => Promise<unknown>) {
  const folder = await cached(`packages/${name.replace('/', '-')}-${version}`, async staging => {
    const options = { env: { ...downloadEnvironment(), ...installVariables }, maxBuffer: 1e9 }
    await run('npm', ['install', ...installFlags, '--no-save', '--prefix', staging, `${name}@${version}`], options)
    await complete?.(join(staging, 'node_modules', name))
  })
  return join(folder, 'node_modules', name)
}
