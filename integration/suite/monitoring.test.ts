/** A real Prometheus scrapes a live group. The dashboard's own queries must give what has happened at the broker. */
import { afterAll, expect, test } from '@jest/globals'
import { movedBetween, type Owners, stableOwners } from '../../test/support/broker-view'
import { freePort } from '../../test/support/kafka/ports'
import { type LogRecord, type Program, startProgram } from '../../test/support/program'
import { spawnPrometheus } from '../../test/support/prometheus'
import { sharedAdmin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'
import { until } from '../../test/support/wait'
import type { WatchedProcess } from '../../test/support/watchdog'

const groupId = 'monitored'
const topic = 'monitored'

const processes: WatchedProcess[] = []
afterAll(() => Promise.all(processes.map(each => each.end('SIGKILL'))))

interface Panel {
  title: string
  targets?: { expr: string }[]
}
const panels: Panel[] = require('../../examples/monitoring/grafana/dashboard.json').panels

/** Starts Prometheus to scrape `ports`. It scrapes only during `watch()`, so a test decides what it can have seen. */
async function startPrometheus(ports: number[]) {
  const { prometheus, series } = await spawnPrometheus(ports)
  processes.push(prometheus)
  return {
    /** Runs a query of the dashboard over the time `since` then, and returns the sum of its values. */
    async query(expr: string, since: number): Promise<number> {
      const time = Date.now()
      const query = expr.replaceAll(/\$__(rate_interval|range)/g, `${time - since}ms`).replaceAll('$group', groupId)
      const results = await series(query, time)
      if (results.length === 0) throw new Error(`no data for ${query}`)
      return results.reduce((sum, { value }) => sum + value, 0)
    },
    async watch(what: string, check: () => Promise<void>) {
      prometheus.child.kill('SIGCONT')
      await until(what, () => check().then(() => true), { timeoutMs: 60_000 })
      prometheus.child.kill('SIGSTOP')
    },
  }
}

/** Pods of the example service, each with its own metrics port, and what the broker says about their partitions. */
class Pods {
  readonly lines: LogRecord[] = []
  readonly running = new Map<string, Program>()
  moves = 0
  private owners: Owners | undefined

  constructor(private readonly ports: Map<string, number>) {}

  async start(name: string, version: string, timeoutMs = 120_000) {
    const env = { NAME: name, VERSION: version, BROKERS: sharedKafka.brokers.join(','), TOPIC: topic, GROUP: groupId }
    const ms = String(timeoutMs)
    const more = { METRICS_PORT: String(this.ports.get(name)), HAND_OVER_TIMEOUT_MS: ms, WAIT_MS: ms }
    // A crash is counted only if the restart comes within the session, and a busy machine can be slow to restart.
    const session = { SESSION_TIMEOUT_MS: '600000' }
    const program = startProgram('orders/consumer.js', { ...env, ...more, ...session }, line => this.lines.push(line))
    processes.push(program)
    this.running.set(name, program)
    await this.settled()
  }

  async stop(name: string) {
    await this.running.get(name)!.end('SIGTERM')
    this.running.delete(name)
    await this.settled()
  }

  /** Kills a pod's process, and starts it again as a container runtime would: with the same name and address. */
  async crash(name: string, version: string) {
    await this.running.get(name)!.end('SIGKILL')
    const assignments = () => this.lines.filter(({ event }) => event === 'assignment').length
    const before = assignments()
    await this.start(name, version)
    await until(`that ${name} has partitions again`, () => assignments() > before)
    await this.settled()
  }

  /** Replaces the oldest pod by each of `names` in turn. */
  async deploy(version: string, names: string) {
    for (const name of names) {
      await this.start(name, version)
      await this.stop([...this.running.keys()][0]!)
    }
  }

  private async settled() {
    const owners = await stableOwners(sharedAdmin, groupId, this.running.size, [topic])
    this.moves += movedBetween(this.owners ?? owners, owners).length
    this.owners = owners
  }
}

test('the dashboard is exact although pods exit unscraped (needs Prometheus)', async () => {
  await createTopics(sharedAdmin, { [topic]: 12 })
  const ports = new Map<string, number>()
  for (const name of 'ABCDEFGHI') ports.set(name, await freePort())
  const pods = new Pods(ports)
  const start = Date.now()
  const { query, watch } = await startPrometheus([...ports.values()])
  const shown = (title: string, since = start) =>
    query(panels.find(each => each.title === title)!.targets![0]!.expr, since)
  const showsAllMoves = () =>
    watch(`${pods.moves} moves on the dashboard`, async () => {
      expect(await shown('Moved')).toBe(pods.moves)
      expect(await shown('Partitions by client')).toBe(12)
    })

  await pods.start('A', 'v1', 5000)
  await showsAllMoves()
  // The leader plans two scale-outs, waits in vain for a successor, and exits, all between two scrapes.
  await pods.start('B', 'v1')
  await pods.start('C', 'v1')
  await pods.stop('A')
  await showsAllMoves()
  const warnings = () => pods.lines.filter(({ level }) => level === 40).map(({ event }) => event)
  expect(warnings()).toEqual(['hand-over-timeout'])

  await pods.deploy('v2', 'DE')
  await showsAllMoves()
  const beforeLastDeploy = Date.now()
  await pods.deploy('v3', 'FG')
  await pods.start('H', 'v3')
  await showsAllMoves()

  await watch('the answers of the other panels', async () => {
    expect(await shown('Moved', beforeLastDeploy)).toBe(12 + 4)
    expect(await shown('Hand-over timeouts')).toBe(0)
    expect(await shown('Longest move', beforeLastDeploy)).toBeGreaterThan(0)
    for (const { expr } of panels.flatMap(panel => panel.targets ?? [])) await query(expr, start)
  })
  expect(pods.moves).toBe(6 + 4 + 4 + 12 + 12 + 4)
  expect(pods.lines.reduce((sum, { moved = 0 }) => sum + Number(moved), 0)).toBe(pods.moves)
  expect(warnings()).toEqual(['hand-over-timeout'])

  // Each new process has counted one crash when it is first scraped.
  for (const crashes of [1, 2]) {
    await pods.crash('H', 'v3')
    await watch(`${crashes} crashes on the dashboard`, async () => expect(await shown('Crashes')).toBe(crashes))
  }
  await showsAllMoves()

  // No old pod stops for this one, so it takes its share when its time is up.
  await pods.start('I', 'v4', 500)
  await watch('a timeout on the dashboard', async () => expect(await shown('Hand-over timeouts')).toBe(1))
})
