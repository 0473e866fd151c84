/** The examples that need no broker. */
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { run } from '../support/cache'
import { prometheusBin as bin } from '../support/prometheus'
import { root } from '../support/root'
import { childEnv, temporaryDirectory } from '../support/watchdog'

const node = (args: string[], env = {}) =>
  execFileSync(process.execPath, args, { cwd: root, env: childEnv(env), encoding: 'utf8' })

test('planner.mjs prints what its comment says', () => {
  const [, comment] = readFileSync(join(root, 'examples/planner.mjs'), 'utf8').split(') // ')
  expect(node(['examples/planner.mjs'])).toBe(comment)
})

test('--config accepts oauth-config.mjs, whose provider returns the token', () => {
  const TOKEN_FILE = join(temporaryDirectory('token'), 'token')
  writeFileSync(TOKEN_FILE, 'the-token\n')
  // jest cannot load ES modules, so another process does.
  const script = `require('./dist/tools/config-file').loadConfig('examples/oauth-config.mjs')
    .then(({ sasl }) => sasl.oauthBearerProvider()).then(({ value }) => console.log(value))`
  expect(node(['-e', script], { TOKEN_FILE })).toBe('the-token\n')
})

test('the alerts fire as expected, and the configuration is valid (needs Prometheus)', async () => {
  // No assertion is needed: promtool exits with a non-zero status if a check fails, and `run` then rejects.
  await run(`${bin}/promtool`, ['test', 'rules', 'test/cases/alerts.yml'], { cwd: root })
  await run(`${bin}/promtool`, ['check', 'config', 'examples/monitoring/prometheus/prometheus.yml'], { cwd: root })
})
