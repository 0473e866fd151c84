import { execFileSync, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { root } from './root'

const atWork = {
  FORCE_COLOR: '1',
  NODE_ENV: 'production',
  KAFKA_BROKER: 'kafka.invalid:9092',
  KAFKAJS_LOG_LEVEL: 'error',
  TOKEN_OF_THE_REGISTRY: 'secret',
}
const NODE_OPTIONS = '--use-openssl-ca'

/** Evaluates `expression` in a process that has started in a developer's shell, and has cleaned its environment twice. */
function afterCleaning(expression: string): NodeJS.ProcessEnv {
  const env = {
    ...atWork,
    NODE_OPTIONS,
    KAFKA_IMAGE: 'mirror/kafka',
    TMPDIR: `/${'long/'.repeat(12)}`,
    LANG: 'de_DE.UTF-8',
  }
  const program = `const { cleanEnvironment, downloadEnvironment } = require('./test/support/environment.cjs')
    cleanEnvironment(), cleanEnvironment(), JSON.stringify(${expression})`
  return JSON.parse(execFileSync(process.execPath, ['-p', program], { cwd: root, env, encoding: 'utf8' }))
}

test("a test sees the project's switches and a short temporary folder, and none of the developer's variables", () => {
  const env = afterCleaning('process.env')
  expect([...Object.keys(atWork), 'LANG'].filter(name => name in env)).toEqual([])
  expect(env.NODE_OPTIONS).not.toContain(NODE_OPTIONS)
  expect(env).toMatchObject({ KAFKA_IMAGE: 'mirror/kafka', TMPDIR: expect.stringMatching(/\/tmp$/) })
})

test("a download still gets the developer's variables", () => {
  expect(afterCleaning('downloadEnvironment()')).toMatchObject({ ...atWork, NODE_OPTIONS })
})

test("a program that a test starts prints every warning but kafkajs' TimeoutNegativeWarning", () => {
  const program = "for (const type of ['Negative', 'Overflow']) process.emitWarning('', 'Timeout' + type + 'Warning')"
  const { stderr } = spawnSync(process.execPath, ['-e', program], { encoding: 'utf8' })
  expect(stderr.match(/Timeout\w+/g)).toEqual(['TimeoutOverflowWarning'])
})

// jest itself sets NODE_ENV, and with colours FORCE_COLOR.
test('a program that a test starts prints no colours, and has no variable that jest has added', () => {
  expect(execFileSync(process.execPath, ['-p', '[1, process.env.NODE_ENV]'], { encoding: 'utf8' })).toBe(
    '[ 1, undefined ]\n',
  )
})

test.each(['demo', 'kafka', 'test', 'verify'])('on Windows, `npm run %s` first says what it needs', name => {
  const [, first] = /^node (\S+) &&/.exec(require(join(root, 'package.json')).scripts[name])!
  const program = `Object.defineProperty(process, 'platform', { value: 'win32' })`
  const result = spawnSync(process.execPath, [`--import=data:text/javascript,${program}`, first!], {
    cwd: root,
    encoding: 'utf8',
  })
  expect(result).toMatchObject({ status: 1, stderr: expect.stringContaining('needs Linux, macOS or WSL 2') })
})
