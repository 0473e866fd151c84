import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { createContext, runInContext } from 'node:vm'
import { expect, test } from '@jest/globals'
import { encodeSubscription } from './protocol'

const root = join(__dirname, '..')

test('the ./planner entry point works without Node APIs', () => {
  const flags = ['--bundle', '--platform=browser', '--format=iife', '--global-name=planner']
  const bundle = execFileSync(join(root, 'node_modules/esbuild/bin/esbuild'), ['src/planner-entry.ts', ...flags], {
    cwd: root,
  })
  const members = [
    { memberId: 'a', topics: ['t'], owned: { t: [0, 1] }, generation: 1 },
    { memberId: 'b', metadata: Buffer.from(encodeSubscription({ topics: ['t'] })).toString('base64') },
  ]
  const request = JSON.stringify({ strategy: 'sticky', topics: { t: 2 }, members })
  // The bundle runs in a context without Node's globals, so using `Buffer` or `process` would fail, as in a browser.
  const page = createContext({ TextDecoder, atob, performance, text: request })
  const result = runInContext(`${bundle}; JSON.stringify(planner.planRequest(text))`, page) as string
  expect(JSON.parse(result)).toMatchObject({ assignment: { a: { t: [0] }, b: { t: [1] } }, moved: 1 })
})
