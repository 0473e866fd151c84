import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join, parse } from 'node:path'
import { buildSync } from 'esbuild'
import { root } from './root'

const compiled = new Map<string, string>()

/**
 * Compiles a TypeScript program into one JavaScript file, and returns that file's path. Child processes run the result,
 * because a loader in each of them would slow their start, and would count as their CPU time and memory.
 * @param source the program's path from the project's root.
 */
export function compile(source: string): string {
  if (!compiled.has(source)) compiled.set(source, build(source))
  return compiled.get(source)!
}

function build(source: string): string {
  const { text } = buildSync({
    entryPoints: [join(root, source)],
    bundle: true,
    write: false,
    platform: 'node',
    target: 'node20',
    packages: 'external',
    // Programs load the package as built, and by its name, as an application does.
    external: ['kafkajs-sticky-assignor'],
  }).outputFiles[0]!
  const hash = createHash('sha256').update(text).digest('hex').slice(0, 12)
  const file = join(root, 'build/programs', `${parse(source).name}-${hash}.cjs`)
  if (existsSync(file)) return file
  // Test files run in parallel, so the program gets its name only when it is complete.
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(`${file}.${process.pid}`, text)
  renameSync(`${file}.${process.pid}`, file)
  return file
}
