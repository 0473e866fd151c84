/** Runs examples/pm2 with real PM2, and reloads workers that are slow to start. */
import { execFile } from 'node:child_process'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { get } from 'node:http'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { stableOwners } from '../../test/support/broker-view'
import { freePort, isFree } from '../../test/support/kafka/ports'
import { installExample, type Program, startExampleTraffic, startProgram } from '../../test/support/program'
import { root } from '../../test/support/root'
import { sharedAdmin, sharedKafka } from '../../test/support/shared-kafka'
import { expectStopDuringStart, stopsDuringStart } from '../../test/support/shutdown'
import { until } from '../../test/support/wait'
import { childEnv, removeOnExit, temporaryDirectory } from '../../test/support/watchdog'

const example = join(root, 'examples/pm2')
const home = temporaryDirectory('pm2')
const settings = { BROKERS: sharedKafka.brokers.join(','), TOPIC: 'pm2-orders' }
const instances = [0, 1, 2]
/** Longer than PM2's default `listen_timeout` of 3 s and the 8 s of `handOver()` together. */
const SLOW_START_MS = 14_000
let firstPort: number
let producer: Program | undefined
let daemonPid: number | undefined

const run = promisify(execFile)

function pm2(...args: string[]) {
  // The two switches keep PM2 from asking its makers' server for a newer version.
  const offline = { PM2_DISCRETE_MODE: 'true', PM2_DISABLE_VERSION_CHECK: 'true' }
  const env = childEnv({ ...settings, ...offline, PM2_HOME: home, FIRST_METRICS_PORT: String(firstPort) })
  return run(process.execPath, [join(example, 'node_modules/pm2/bin/pm2'), ...args], { cwd: home, env })
}

/** Writes an ecosystem file with all settings of the example's, whose script loads the application after `delayMs`. */
function ecosystemWithDelay(delayMs: number): string {
  const path = (file: string) => JSON.stringify(join(example, file))
  writeFileSync(join(home, 'app.js'), `setTimeout(() => require(${path('app.js')}), ${delayMs})`)
  writeFileSync(join(home, 'ecosystem.config.js'), `module.exports = require(${path('ecosystem.config.js')})`)
  return 'ecosystem.config.js'
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}

beforeAll(async () => {
  await installExample('pm2')
  firstPort = await until('a free port for each worker', async () => {
    const port = await freePort()
    return (await Promise.all(instances.map(instance => isFree(port + instance)))).every(Boolean) && port
  })
  producer = await startExampleTraffic({ ...settings, PER_SECOND: '60' })
})

afterAll(async () => {
  await producer?.end('SIGKILL')
  if (!daemonPid) return
  await pm2('kill')
  await until("that PM2's daemon has ended", () => !isRunning(daemonPid!))
})

const logs = () =>
  readdirSync(join(home, 'logs'))
    .map(file => readFileSync(join(home, 'logs', file), 'utf8'))
    .join('')
const explain = () => logs().replace(/^worker .*\n/gm, '')

/** The records of a partition that the workers have handled, in the order of their offsets. */
const handled = (partition: number) =>
  [...logs().matchAll(RegExp(`^worker (\\d+) has handled offset (\\d+) of partition ${partition}$`, 'gm'))]
    .map(([, pid, offset]) => ({ pid: pid!, offset: Number(offset) }))
    .sort((a, b) => a.offset - b.offset)

const pidOf = (clientId: string) => clientId.split('-').at(-1)!

/** Waits until the group is balanced and each owner has handled a new record. Returns each partition's owner's pid. */
async function settledOwners(): Promise<string[]> {
  const pids = await until('that each worker has four partitions', async () => {
    const owners = await stableOwners(sharedAdmin, 'with-pm2', instances.length, [settings.TOPIC], explain)
    const pids = Array.from({ length: 12 }, (_, partition) => pidOf(owners.get(`${settings.TOPIC}-${partition}`)!))
    return pids.every(pid => pids.filter(other => other === pid).length === 4) && pids
  })
  const isRead = (pid: string, partition: number) => handled(partition).at(-1)?.pid === pid
  await until('that the owners handle records', () => pids.every(isRead), { explain })
  return pids
}

/** Scrapes a worker's port several times, each on a new connection, and returns the pids that have answered. */
async function scrapedPids(instance: number): Promise<string[]> {
  const pids = new Set<string>()
  for (let scrape = 0; scrape < 6; scrape++) {
    const metrics = await new Promise<string>((resolve, reject) => {
      const target = { host: '127.0.0.1', port: firstPort + instance, agent: false }
      get(target, response => resolve(text(response))).on('error', reject)
    })
    for (const [, clientId] of metrics.matchAll(/client_id="(.+?)"/g)) pids.add(pidOf(clientId!))
  }
  return [...pids]
}

async function expectOneWorkerPerPort(owners: string[]) {
  const scraped = await Promise.all(instances.map(scrapedPids))
  expect(scraped.sort()).toEqual([...new Set(owners)].sort().map(pid => [pid]))
}

test('a reload with slow starts moves each partition once, loses nothing, and keeps metrics apart', async () => {
  await pm2('ping')
  daemonPid = Number(readFileSync(join(home, 'pm2.pid'), 'utf8'))
  removeOnExit('pid', String(daemonPid))
  await pm2('start', ecosystemWithDelay(0))
  const before = await settledOwners()
  await expectOneWorkerPerPort(before)
  const handledBefore = before.map((_, partition) => handled(partition).length)

  await pm2('reload', ecosystemWithDelay(SLOW_START_MS))
  const after = await settledOwners()
  expect(after.filter(pid => before.includes(pid))).toEqual([])
  await expectOneWorkerPerPort(after)

  const ownersInTurn = before.map((_, partition) =>
    handled(partition)
      .slice(handledBefore[partition]! - 1)
      .map(({ pid }) => pid)
      .filter((pid, i, pids) => pid !== pids[i - 1]),
  )
  expect(ownersInTurn).toEqual(before.map((pid, partition) => [pid, after[partition]]))
  for (const partition of before.keys()) {
    const offsets = handled(partition).map(({ offset }) => offset)
    expect(offsets).toEqual([...offsets.keys()])
  }
  expect(explain()).not.toContain('hand-over-timeout')
})

test(stopsDuringStart, () => expectStopDuringStart(env => startProgram('pm2/app.js', { ...settings, ...env })))
