// `npm run mutate` tests the tests: see README.md in this folder.
import { mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { cleanEnvironment } from '../support/environment.cjs'
import { root } from '../support/root'
import { runMain } from '../support/run-main'
import { temporaryDirectory } from '../support/watchdog'
import { Judge } from './judge'
import { allMutants, build, copyProject, type Mutant, nameOf, onlyRetunes, type Switchable, sample } from './mutants'
import { Tests } from './tests'

const options = {
  seed: { type: 'string', default: '1' },
  count: { type: 'string', default: '100' },
  files: { type: 'string', default: '^src/(assignment|loop/group|loop/records)/' },
  only: { type: 'string', default: '' },
  again: { type: 'string' },
  tests: { type: 'string', default: '' },
  jobs: { type: 'string', default: '2' },
  'at-least': { type: 'string', default: '0' },
} as const

const readJson = (file: string) => JSON.parse(readFileSync(file, 'utf8'))
const show = ({ file, location, change }: Mutant) => `${file}:${location.start.line + 1}: ${change}`
/** By file and change: why no test can tell that mutant from the original. */
const equivalents: Record<string, Record<string, string>> = readJson(join(root, 'test/mutation/equivalent.json'))
const isEquivalent = (mutant: Mutant) => onlyRetunes(mutant) || equivalents[mutant.file]?.[mutant.change] !== undefined

async function runTests(folder: string, mutants: Switchable[], names: RegExp, jobs: number): Promise<Judge> {
  const tests = new Tests(folder)
  const all = (await tests.list(mutants.map(({ file }) => file))).filter(({ name }) => names.test(name))
  // Switching a mutant of `atLoad` takes a new process. Side by side, they are in few of the halves of a bisection.
  const sorted = mutants.toSorted((a, b) => Number(tests.atLoad.has(a.id)) - Number(tests.atLoad.has(b.id)))
  const judge = new Judge(sorted, {
    killed: (mutant, { name }, failure) =>
      console.log(`killed       ${show(mutant)}\n${' '.repeat(15)}by ${name}: ${failure}`),
    ignored: ({ name }) => console.log(`ignored, as it fails without mutants: ${name}`),
  })
  for (let due = all; due.length > 0; due = due.filter(test => judge.dueFor(test).length > 0)) {
    const queue = due.entries()
    const work = async () => {
      for (const [i, test] of queue) {
        if (i % 100 === 0) console.log(`test ${i + 1} of ${due.length}, ${judge.living.size} mutants live`)
        await judge.apply(test)
      }
    }
    await Promise.all(Array.from({ length: jobs }, work))
  }
  tests.close()
  return judge
}

cleanEnvironment()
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
  const judge = await runTests(folder, mutants, new RegExp(values.tests), Number(values.jobs))
  const survivors = [...judge.living]
  for (const each of survivors)
    console.log(`${judge.reached.has(each.id) ? 'SURVIVED    ' : 'NOT REACHED '} ${show(each)}`)
  mkdirSync(join(root, 'build'), { recursive: true })
  writeFileSync(join(root, 'build/survivors.json'), JSON.stringify(survivors.map(nameOf), null, 2))
  const killed = mutants.length - survivors.length
  console.log(`${killed} of ${mutants.length} killed`)
  return killed >= Number(values['at-least']) * mutants.length ? 0 : 1
})
