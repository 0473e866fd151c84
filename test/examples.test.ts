/** Users copy the examples, so each one that consumes has a promise that the simulation tests, or a reason for none. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { examples, withoutPromise } from './simulation/differential/examples/promises'
import { projectFiles } from './support/project-files'
import { root } from './support/root'

const read = (path: string) => readFileSync(join(root, 'examples', path), 'utf8')

test('each example that consumes has either a promise or a reason for having none', () => {
  const programs = projectFiles('examples').flatMap(path => /^examples.(.*\.[cm]?[jt]s)$/.exec(path)?.[1] ?? [])
  const consuming = programs.filter(path => /\.consumer\(|partitionAssigners:/.test(read(path)))
  expect([...Object.keys(examples), ...Object.keys(withoutPromise)].sort()).toEqual(consuming.sort())
})

test('examples/README.md states the promises that are tested', () => {
  const [, section] = read('README.md').split('## What the examples promise\n')
  const stated = [...section!.split('\n## ')[0]!.matchAll(/^\| (\w.*?) \| (`.*) \|$/gm)].flatMap(([, promise, files]) =>
    [...files!.matchAll(/`(.+?)`/g)].map(([, file]) => `${file} ${promise}`),
  )
  const tested = Object.entries(examples).map(([file, { promise }]) => `${file} ${promise}`)
  expect(stated.sort()).toEqual(tested.sort())
})
