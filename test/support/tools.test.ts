import { join } from 'node:path'
import { expect, jest, test } from '@jest/globals'
import { pathWith } from './machine'
import { findChromium, javacProblem, javaProblem, mavenProblem } from './tools'

/** Leaves only these shell scripts on PATH, and returns their folder. */
function install(scripts: Record<string, string>): string {
  const PATH = pathWith(scripts)
  jest.replaceProperty(process, 'env', { PATH })
  return PATH
}

test.each([
  ['echo No Java is installed. >&2; exit 1', 'javac does not run'],
  ['echo javac 1.8.0_392 >&2', 'javac is version 1.8.0, but 17 or newer is needed'],
  ['echo javac 11.0.22', 'javac is version 11.0.22, but 17 or newer is needed'],
  ['echo javac 17', undefined],
  ['echo javac 25.0.1', undefined],
])('a javac that does `%s`', (javac, problem) => {
  install({ javac })
  expect(javacProblem()).toBe(problem)
})

test('a missing program is named, and versions are compared as numbers', () => {
  install({ mvn: 'echo Apache Maven 3.10.0' })
  expect([javaProblem(), mavenProblem()]).toEqual(['java is missing', undefined])
})

test("Chrome is found behind Ubuntu's stub for Chromium, and behind a Chromium that is too old", () => {
  const folder = install({
    chromium: 'echo Chromium 90.0.4430.212',
    'chromium-browser': 'echo Command requires the chromium snap to be installed. >&2; exit 1',
    'google-chrome': 'echo Google Chrome 156.0.8078.73',
  })
  expect(findChromium()).toBe(join(folder, 'google-chrome'))
})
