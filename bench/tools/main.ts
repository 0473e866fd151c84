/**
 * Measures the CPU time of `inspect` and of the live page on a large group, and of the lab's `page` at its limits.
 * Each `--module` is another built checkout, which is measured beside this one.
 *
 *     npm run bench:tools -- [--only group,page] [--module DIR] [--members 200] [--partitions 3000] [--topics 30]
 */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import { chromium, type Page } from 'playwright-core'
import { encode, limits } from '../../lab/model/url'
import type { Step } from '../../src/tools/scenario/scenario'
import { root } from '../../test/support/root'
import { runMain } from '../../test/support/run-main'
import { findChromium } from '../../test/support/tools'
import { startBroker } from '../live/broker'
import { origin, select, table, whole } from '../live/page'
import { formGroup } from './large-group'

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    module: { type: 'string', multiple: true, default: [] },
    members: { type: 'string', default: '200' },
    partitions: { type: 'string', default: '3000' },
    topics: { type: 'string', default: '30' },
  },
})
const checkouts = [root, ...values.module.map(folder => resolve(folder))]
const rows = new Map<string, string[]>()
const record = (row: string, ms: number) => rows.set(row, [...(rows.get(row) ?? []), whole(ms)])
const programOf = (checkout: string) => join(checkout, 'dist/tools/main.js')

function timeCommand(row: string, checkout: string, args: string[]): void {
  const report = "process.on('exit', () => console.error(JSON.stringify(process.cpuUsage())))"
  const node = ['--import', `data:text/javascript,${report}`, programOf(checkout), ...args]
  const { status, stderr } = spawnSync(process.execPath, node, {
    encoding: 'utf8',
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  if (status !== 0) throw new Error(stderr)
  const { user, system } = JSON.parse(stderr.trim().split('\n').at(-1)!)
  record(row, (user + system) / 1000)
}

/** Records the CPU time of the page's main thread for each of `count` actions, until the page is drawn. */
async function timePage(row: string, page: Page, count: number, act: () => Promise<unknown>): Promise<void> {
  const session = await page.context().newCDPSession(page)
  await session.send('Performance.enable', { timeDomain: 'threadTicks' })
  for (let i = 0; i < count; i++) {
    await act()
    await page.evaluate('new Promise(done => requestAnimationFrame(() => setTimeout(done)))')
  }
  const { metrics } = await session.send('Performance.getMetrics')
  await session.detach()
  record(row, (metrics.find(({ name }) => name === 'TaskDuration')!.value * 1000) / count)
}

/** Another checkout may lack these flags. */
const newerCommands = [
  'inspect --load --seconds 1',
  'inspect --strategy kafkajs --add 20',
  'inspect --deploy',
  'inspect --deploy --max-surge 1 --max-unavailable 0',
]

async function measureGroup(page: Page): Promise<void> {
  const size = { members: Number(values.members), topics: Number(values.topics), partitions: Number(values.partitions) }
  const flags = await formGroup(await startBroker(), size)
  for (const checkout of checkouts) {
    for (const command of ['inspect', 'inspect --add 20 --reasons'])
      timeCommand(`\`${command}\``, checkout, [...command.split(' '), ...flags])
    for (const command of newerCommands)
      if (checkout === root) timeCommand(`\`${command}\``, checkout, [...command.split(' '), ...flags])
    const server = spawn(process.execPath, [programOf(checkout), 'lab', ...flags])
    try {
      await page.goto(/http:\S+/.exec(String(await once(server.stdout, 'data')))![0])
      await page.waitForFunction("document.querySelector('.chip')")
      await timePage('live page: one poll', page, 5, () => page.waitForResponse(/live$/))
      await page.goto('about:blank')
    } finally {
      server.kill()
    }
  }
}

/** The largest scenario, but for one step and one consumer: consumers leave and join in turn. */
function largestScenario() {
  const partitions = Math.floor(limits.partitions / limits.topics)
  const topics = Array.from({ length: limits.topics }, (_, i) => ({ topic: `topic-${i}`, partitions }))
  const consumers = Array.from({ length: limits.consumers - 1 }, (_, i) => ({ id: `c${i}` }))
  const stepAt = (i: number): Step => [{ do: i % 2 ? 'join' : 'leave', consumer: consumers[i >> 1]! }]
  return { start: { topics, consumers }, steps: Array.from({ length: limits.steps - 1 }, (_, i) => stepAt(i)) }
}

async function measurePage(page: Page): Promise<void> {
  const hash = encode({ scenario: largestScenario(), step: limits.steps - 6 })
  for (const checkout of checkouts) {
    await page.goto(pathToFileURL(join(checkout, 'lab/dist/index.html')).href)
    await timePage('lab at its limits: open', page, 1, () => page.evaluate(`location.hash = '${hash}'`))
    await timePage('lab at its limits: next step', page, 5, () => page.keyboard.press('ArrowRight'))
    const addOne = "[...document.querySelectorAll('.token')].find(each => each.textContent === '+ 1').click()"
    await timePage('lab at its limits: add a consumer', page, 1, () => page.evaluate(addOne))
  }
}

runMain(async () => {
  const executablePath = findChromium()
  if (!executablePath) throw new Error('Chromium is missing: see CONTRIBUTING.md')
  const browser = await chromium.launch({ executablePath, args: ['--disable-gpu'] })
  const page = await browser.newPage({ viewport: { width: 1440, height: 1000 }, reducedMotion: 'reduce' })
  page.setDefaultTimeout(120_000)
  for (const [, measure] of select({ group: measureGroup, page: measurePage }, values.only?.split(',')))
    await measure(page)
  await browser.close()
  const cells = [...rows].map(([name, figures]) => [name, ...figures])
  console.log(`${table(['CPU time, ms', 'this package', ...values.module], cells)}\n`)
  console.log(origin('bench:tools', process.argv.slice(2)))
  return 0
})
