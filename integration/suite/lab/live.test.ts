import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { afterEach, expect, test } from '@jest/globals'
import type { GroupDriver } from '../../../test/support/driver'
import { groupFlags, inspect } from '../../../test/support/inspect'
import { startGroup } from '../../../test/support/shared-kafka'
import { until } from '../../../test/support/wait'
import { withInstanceId } from '../../versions/scenarios'
import { figuresOn, open, ownersOn, page, screenshot } from './browser'

let group: GroupDriver
let server: ChildProcess
afterEach(() => page?.goto('about:blank').then(() => void server?.kill('SIGKILL')))

/** Starts `lab --group`, and opens its page. */
async function watch(): Promise<void> {
  const program = ['--require', join(__dirname, 'outage.cjs'), join(__dirname, '../../../dist/tools/main.js'), 'lab']
  const flags = [...groupFlags(group), '--interval', '500']
  server = spawn(process.execPath, [...program, ...flags], { stdio: ['ignore', 'pipe', 'inherit'] })
  await open(/http:\S+/.exec(String(await once(server.stdout!, 'data')))![0])
}

const untilLogged = (text: string) => page.getByRole('log').getByText(text).waitFor({ timeout: 120_000 })

const untilShown = (owners: ReadonlyMap<string, string>) =>
  until('that the page shows the assignment', async () => {
    const shown = await ownersOn('Members')
    return [...owners].every(([partition, name]) => shown[partition] === group.member(name).memberId)
  })

test('the page and inspect show who waits, warms up and leaves (needs Chromium)', async () => {
  const options = (version: string) => ({ version, takeOverTimeoutMs: 120_000 })
  group = await startGroup({ topics: { watched: 4 }, traffic: 0, options: options('v1') })
  await group.add('old-1', 'old-2')
  await group.settled()
  await watch()
  const untilRow = (name: string, state: string) =>
    page.locator('.row', { hasText: name }).locator('.count', { hasText: state }).waitFor()

  await group.addWith('new', { options: options('v2'), loadMs: 3_600_000 })
  await untilRow('new', 'waiting')
  const { memberId, assignment } = group.member('old-1')
  const handingOver = group.member('old-1').call('handOver', { timeoutMs: 120_000 })
  await untilRow('new', 'warming up')
  await untilRow('old-1', 'leaving')
  expect(Object.keys(await ownersOn('Members', '.coming'))).toEqual(assignment.watched!.map(p => `watched-${p}`))
  await screenshot('live-hand-over')

  const { whatIf } = await inspect(group, '--reasons')
  expect(whatIf!.answer.handOver).toMatchObject({ leaving: [memberId], deferred: 2 })
  expect(whatIf!.members.map(({ gains }) => gains)).toEqual([assignment, {}, {}])
  await Promise.all([handingOver, group.member('old-1').stop()])
})

test('the page shows versions, hand-overs and the total of moves (needs Chromium)', async () => {
  const options = (version: string) => ({ version, takeOverTimeoutMs: 120_000 })
  group = await startGroup({ topics: { deployed: 4 }, traffic: 0, handOver: true, options: options('v1') })
  await group.add('old')
  await group.settled()
  await watch()
  await page.locator('.name', { hasText: /^old version v1/ }).waitFor()

  await group.addWith('new', { options: options('v2') })
  await untilLogged('new joined and waits')
  await group.member('old').terminate()
  await untilLogged('old handed over to new: 4 of 4 partitions moved')
  await page.getByRole('heading', { name: '4 partitions moved since' }).waitFor()
  await screenshot('live-deploy')
})

test('the page says that a member has restarted, and counts no moves for it (needs Chromium)', async () => {
  group = await startGroup({ topics: { restarted: 4 }, traffic: 0 })
  const first = await group.addWith('first', { ...withInstanceId('pod-0'), clientId: 'pod' })
  await group.settled()
  await watch()
  await page.locator('.name', { hasText: 'pod' }).waitFor()
  await first.kill()
  await group.addWith('second', { ...withInstanceId('pod-0'), clientId: 'pod' })
  await untilLogged('pod restarted: no partition moved')
})

test('the page shows a live group, counts moves as its leader does, and survives an outage (needs Chromium)', async () => {
  const markup = '<img src=x onerror=alert(1)>'
  group = await startGroup({ topics: { 'lab-orders': 6, 'lab-audit': 2 }, assigner: 'sticky', traffic: 0 })
  await group.add('api-1')
  await group.addWith('markup', { clientId: markup, topics: ['lab-orders'] })
  const before = await group.settled()
  await watch()
  await untilShown(before.owners)
  expect(await page.locator('header').textContent()).toContain('Stable · sticky · 2 members · 8 partitions')
  expect(await page.getByText(markup).first().isVisible()).toBe(true)

  await group.add('api-2')
  const { owners, rebalance } = await group.settled()
  await untilShown(owners)
  const { moved } = rebalance!
  expect(await page.getByRole('log').textContent()).toContain(`api-2 joined: ${moved} of 8 partitions moved`)
  await page.getByRole('heading', { name: `${moved} partitions moved since` }).waitFor()
  await screenshot('live')

  await page.getByText('Try changes in the lab').click()
  await page.getByRole('heading', { name: 'one-more joins' }).waitFor()
  expect(await figuresOn('sticky')).toEqual(['2', '8', '2'])
  await page.goBack()
  await untilShown(owners)

  server.kill('SIGUSR2')
  expect(await page.getByRole('status').textContent()).toMatch(/cannot be reached|in \d+ ms/)
  server.kill('SIGUSR2')
  await page.getByRole('status').waitFor({ state: 'detached', timeout: 120_000 })

  await page.goto('about:blank')
  server.kill('SIGINT')
  expect(await once(server, 'exit')).toEqual([0, null])
})
