import { cpSync, mkdirSync, readdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { root } from '../support/root'
import { temporaryDirectory } from '../support/watchdog'

/**
 * Returns a folder with the project's scripts and their helpers, but without tests and without `.cache/`.
 * @param files further files, by their paths. One in `node_modules` takes the place of its whole package or scope.
 */
export function smallClone(files: Record<string, string> = {}): string {
  const clone = realpathSync(temporaryDirectory('clone'))
  const filter = (path: string) => !path.endsWith('.test.ts')
  for (const part of ['package.json', 'jest.config.js', '.ci', 'scripts', 'test/support'])
    cpSync(join(root, part), join(clone, part), { recursive: true, filter })
  mkdirSync(join(clone, 'node_modules'))
  for (const path of readdirSync(join(root, 'node_modules')).map(name => `node_modules/${name}`))
    if (!Object.keys(files).some(file => file.startsWith(`${path}/`))) symlinkSync(join(root, path), join(clone, path))
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(clone, path)), { recursive: true })
    writeFileSync(join(clone, path), text)
  }
  return clone
}
