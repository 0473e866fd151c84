import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { createContext, runInContext } from 'node:vm'
import { expect, test } from '@jest/globals'

const esbuild = require.resolve('esbuild/bin/esbuild')

test('the ./planner entry point works without Node APIs', () => {
  const flags = ['--bundle', '--platform=browser', '--format=iife', '--global-name=planner']
  const bundle = execFileSync(esbuild, [join(__dirname, 'planner-entry.ts'), ...flags])
  const members = [
    { memberId: 'a', topics: ['t'], owned: { t: [0, 1] }, generation: 1 },
    { memberId: 'b', topics: ['t'] },
  ]
  const request = JSON.stringify({ strategy: 'sticky', topics: { t: 2 }, members })
  // The bundle runs in a context without Node's globals, so using `Buffer` or `process` would fail, as in a browser.
  const page = createContext({ request })
  expect(runInContext(`${bundle}; planner.plan(JSON.parse(request)).report.moved`, page)).toBe(1)
})
