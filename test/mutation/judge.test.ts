import { expect, test } from '@jest/globals'
import { Judge } from './judge'
import type { Switchable } from './mutants'

/** A mutant of the lines `from` to `to`. */
const mutant = (id: string, from: number, to = from): Switchable => {
  const location = { start: { line: from, column: 0 }, end: { line: to, column: 9 } }
  return { id, file: 'a.ts', location, original: '', replacement: '', change: '' }
}

/** Applies a test that reaches all `mutants`, and fails if `fails` says so of the active ones. */
async function apply(mutants: Switchable[], fails: (ids: string[]) => boolean) {
  const killed: string[] = []
  const runs: string[][] = []
  const reached = new Set(mutants.map(({ id }) => id))
  const run = async (ids: string[]) => {
    runs.push(ids)
    return { reached, failure: fails(ids) ? 'fails' : undefined }
  }
  let isSound = true
  const judge = new Judge(mutants, { killed: ({ id }) => killed.push(id), ignored: () => (isSound = false) })
  const test = { name: '', run }
  while (judge.dueFor(test).length > 0) await judge.apply(test)
  return { killed: killed.sort(), runs, isSound }
}

const eight = [...'abcdefgh'].map((id, line) => mutant(id, line))

test('survivors share one run', async () => {
  expect(await apply(eight, () => false)).toEqual({ killed: [], runs: [[...'abcdefgh']], isSound: true })
})

test('a mutant is killed only if the test fails with it alone', async () => {
  const fails = (ids: string[]) => ['b', 'h', 'cd'].some(all => [...all].every(id => ids.includes(id)))
  expect((await apply(eight, fails)).killed).toEqual(['b', 'h'])
})

test('a test that fails without mutants kills none', async () => {
  expect(await apply(eight, () => true)).toMatchObject({ killed: [], isSound: false })
})

test('mutants of the same code get a run each', async () => {
  const { runs } = await apply([mutant('block', 0, 5), mutant('line', 2), mutant('other', 7)], () => false)
  expect(runs).toEqual([['line', 'other'], ['block']])
})
