// `npm run mutate` tests the tests: see README.md in this folder.
import { mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { root } from '../support/root'
import { runMain } from '../support/run-main'
import { temporaryDirectory } from '../support/watchdog'
import { Judge } from './judge'
import { allMutants, build, copyProject, type Mutant, nameOf, sample } from './mutants'
import { Tests } from './tests'

const options = {
  seed: { type: 'string', default: '1' },
  count: { type: 'string', default: '100' },
  files: { type: 'string', default: '^src/(group|records)/' },
  only: { type: 'string', default: '' },
  again: { type: 'string' },
  tests: { type: 'string', default: '' },
  'at-least': { type: 'string', default: '0' },
} as const

const readJson = (file: string) => JSON.parse(readFileSync(file, 'utf8'))
const show = ({ file, location, change }: Mutant) => `${file}:${location.start.line + 1}: ${change}`
/** By file and change: why no test can tell that mutant from the original. */
const equivalents: Record<string, Record<string, string>> = readJson(join(root, 'test/mutation/equivalent.json'))
const isEquivalent = ({ file, change }: Mutant) => equivalents[file]?.[change] !== undefined

runMain(async args => {
  const { values } = parseArgs({ args, options })
  const folder = realpathSync(temporaryDirectory('mutants'))
  copyProject(folder)
  const files = new RegExp(values.files)
  const all = await allMutants(folder, files)
  const known = new Set(all.map(nameOf))
  for (const [file, changes] of Object.entries(equivalents))
    for (const name of Object.keys(changes).map(change => nameOf({ file, change })))
      if (files.test(file) && !known.has(name)) console.log(`delete from equivalent.json, as the code is gone: ${name}`)

  const again: string[] | undefined = values.again && readJson(values.again)
  const wanted = all.filter(mutant => show(mutant).match(values.only) && (again?.includes(nameOf(mutant)) ?? true))
  const drawn = sample(wanted, Number(values.seed), Number(values.count))
  const changing = drawn.filter(mutant => !isEquivalent(mutant))
  console.log(
    `seed ${values.seed}: ${drawn.length} of ${all.length} mutants, ${drawn.length - changing.length} equivalent`,
  )
  if (changing.length === 0) return 0

  const mutants = await build(folder, changing)
  const judge = new Judge(mutants, (mutant, test, failure) =>
    console.log(`killed       ${show(mutant)}\n${' '.repeat(15)}by ${test.name}: ${failure}`),
  )
  const tests = new Tests(folder)
  for (const test of tests.list(mutants.map(({ file }) => file)).filter(({ name }) => name.match(values.tests)))
    if (!(await judge.apply(test))) console.log(`ignored, as it fails without mutants: ${test.name}`)
  tests.close()

  const survivors = [...judge.living]
  for (const each of survivors)
    console.log(`${judge.reached.has(each.id) ? 'SURVIVED    ' : 'NOT REACHED '} ${show(each)}`)
  mkdirSync(join(root, 'build'), { recursive: true })
  writeFileSync(join(root, 'build/survivors.json'), JSON.stringify(survivors.map(nameOf), null, 2))
  const killed = mutants.length - survivors.length
  console.log(`${killed} of ${mutants.length} killed`)
  return killed >= Number(values['at-least']) * mutants.length ? 0 : 1
})
