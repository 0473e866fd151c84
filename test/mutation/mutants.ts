// Makes mutants with Stryker's instrumenter, and a copy of the package in which each can be switched on.
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { cpSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { tsc } from '../../scripts/run'
import { root } from '../support/root'

type Position = { line: number; column: number }

export interface Mutant {
  file: string
  /** Lines and columns count from 0. */
  location: { start: Position; end: Position }
  original: string
  replacement: string
  /** Such as `if («a && b») return → true`. It has no line number, so it outlasts changes elsewhere in the file. */
  change: string
}
/** A mutant with the id that switches it on. */
export type Switchable = Mutant & { id: string }

export const nameOf = ({ file, change }: Pick<Mutant, 'file' | 'change'>) => `${file}: ${change}`

/**
 * Whether a mutant only retunes a timing: it changes `>=` to `>`, or the like, beside a name that ends in `Ms`, and so
 * moves a limit by a millisecond. Stryker changes no numbers, so the constants themselves have no mutants.
 */
export function onlyRetunes({ original, replacement }: Pick<Mutant, 'original' | 'replacement'>): boolean {
  const strict = (code: string) => code.replace(/ ([<>])= /g, ' $1 ').replace(/\s/g, '')
  return /\wMs\b/.test(original) && original !== replacement && strict(original) === strict(replacement)
}

const isBefore = (a: Position, b: Position) => a.line < b.line || (a.line === b.line && a.column < b.column)
export const overlap = ({ file, location: a }: Mutant, other: Mutant) =>
  file === other.file && isBefore(a.start, other.location.end) && isBefore(other.location.start, a.end)

/** Copies the sources and their unit tests into `folder`, so that the project can be edited while mutants are tested. */
export function copyProject(folder: string): void {
  // jest wants to find every folder that its configuration names, and that configuration loads a file of scripts/.
  const folders = ['src', 'test', 'lab', 'integration', 'scripts']
  for (const part of [...folders, 'package.json', 'jest.config.js', 'tsconfig.json', 'tsconfig.build.json'])
    cpSync(join(root, part), join(folder, part), { recursive: true })
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
}

/** All mutants of the files that ship and whose path matches `pattern`. */
export async function allMutants(folder: string, pattern: RegExp): Promise<Mutant[]> {
  const files = readdirSync(join(folder, 'src'), { recursive: true })
    .map(file => `src/${file}`)
    .filter(file => file.endsWith('.ts') && !/\.test\.ts$|\/testing\//.test(file) && pattern.test(file))
  return (await instrument(folder, files.sort(), () => true)).mutants
}

/** Draws `count` mutants. Each has a rank of its own, so a change of the code replaces few of a seed's mutants. */
export function sample(mutants: Mutant[], seed: number, count: number): Mutant[] {
  const seen = new Map<string, number>()
  const ranked = mutants.map(mutant => {
    const name = nameOf(mutant)
    seen.set(name, (seen.get(name) ?? 0) + 1)
    return {
      mutant,
      rank: createHash('sha256')
        .update(`${seed} ${name} ${seen.get(name)}`)
        .digest()
        .readUInt32BE(),
    }
  })
  return ranked
    .sort((a, b) => a.rank - b.rank)
    .slice(0, count)
    .map(({ mutant }) => mutant)
}

/** Puts a switch for each of the `chosen` mutants into the sources in `folder`, and compiles them. */
export async function build(folder: string, chosen: Mutant[]): Promise<Switchable[]> {
  const names = [...new Set(chosen.map(({ file }) => file))]
  const rangesOf = (file: string) => chosen.filter(each => each.file === file).map(({ location }) => location)
  const { files, mutants } = await instrument(folder, names, rangesOf)
  // Stryker's own header allows only one active mutant. These are the two functions of it that the code calls.
  const switchFile = JSON.stringify(join(folder, 'test/mutation/switch.cjs'))
  const header = `const stryMutAct_9fa48 = require(${switchFile}).isActive, stryCov_9fa48 = () => {};\n`
  for (const { name, content } of files) writeFileSync(join(folder, name), header + content)
  const flags = ['--noCheck', '--declaration', 'false']
  execFileSync(process.execPath, [tsc, '-p', 'tsconfig.build.json', ...flags], { cwd: folder, stdio: 'inherit' })
  const placeOf = ({ file, location, replacement }: Mutant) => JSON.stringify([file, location, replacement])
  const places = new Set(chosen.map(placeOf))
  return mutants.filter(mutant => places.has(placeOf(mutant)))
}

async function instrument(folder: string, names: string[], mutate: (file: string) => true | Mutant['location'][]) {
  const { Instrumenter } = await import('@stryker-mutator/instrumenter')
  const silent = new Proxy({}, { get: () => () => false }) as ConstructorParameters<typeof Instrumenter>[0]
  const sources = new Map(names.map(name => [name, readFileSync(join(folder, name), 'utf8')]))
  const { files, mutants } = await new Instrumenter(silent).instrument(
    [...sources].map(([name, content]) => ({ name, content, mutate: mutate(name) })),
    { plugins: null, excludedMutations: [], ignorers: [], noHeader: true },
  )
  const described = mutants.map(({ id, fileName: file, location, replacement }) => {
    return { id, file, location, replacement, ...describe(sources.get(file)!, location, replacement) }
  })
  return { files, mutants: described }
}

function describe(source: string, { start, end }: Mutant['location'], replacement: string) {
  const lines = source.split('\n').slice(start.line, end.line + 1)
  const text = lines.join('\n')
  const endsAt = text.length - lines.at(-1)!.length + end.column
  const short = (code: string) => code.replace(/\s+/g, ' ').replace(/^(.{50}).{3,}(.{30})$/, '$1…$2')
  const [before, original, after] = [text.slice(0, start.column), text.slice(start.column, endsAt), text.slice(endsAt)]
  const change = `${short(before.trimStart())}«${short(original)}»${short(after)} → ${short(replacement)}`
  return { original, change }
}
