/** Tests the live page, and its link to the lab, with the command's server and a fake cluster. */

import { readFileSync } from 'node:fs'
import type { Server } from 'node:http'
import { join } from 'node:path'
import { afterEach, describe, expect, jest, test } from '@jest/globals'
import { AssignerProtocol } from 'kafkajs'
import { parseFlags } from '../../../src/tools/command'
import { connectionFlags, connectionSettings } from '../../../src/tools/connection-flags'
import { GroupPoller } from '../../../src/tools/lab/poller'
import { serve, urlOf } from '../../../src/tools/lab/server'
import { type FakeMember, fakeCluster, groupOf } from '../../../src/tools/testing/fake-broker'
import {
  board,
  chip,
  figuresOn,
  open,
  overflow,
  ownersOn,
  page,
  pick,
  type Screen,
  screens,
  screenshot,
} from './browser'

const built = (name: string) => readFileSync(join(__dirname, '../../../lab/dist', name))
const pages = { '/': built('live.html'), '/lab': built('index.html') }
const site = { pages, host: '127.0.0.1', port: 0, poller: undefined as GroupPoller | undefined }
let server: Server

afterEach(async () => {
  await page.goto('about:blank')
  server.close().closeAllConnections()
  site.poller?.close()
  jest.restoreAllMocks()
})

/** A new poller is all that the page can notice of a restart of `lab`. */
async function restartFor(groupId: string, sizes: Record<string, number>, group: ReturnType<typeof groupOf>) {
  const settings = await connectionSettings(parseFlags(['--brokers', 'a:1', '--group', groupId], connectionFlags))
  site.poller?.close()
  fakeCluster(sizes, { ...group, groupId })
  site.poller = new GroupPoller(settings, 100)
}

async function watch(screen: Screen, sizes: Record<string, number>, group: ReturnType<typeof groupOf>) {
  await restartFor('g', sizes, group)
  server = await serve(site)
  await open(urlOf(server), { screen })
  await page.locator('.live').waitFor()
}

async function followLink(): Promise<void> {
  await page.getByText('Try changes in the lab').click()
  await page.getByRole('heading', { name: 'one-more joins' }).waitFor()
}

const has = (...t: number[]): FakeMember => ({ topics: ['t'], assigned: { t } })
const textsOf = (selector: string) => page.locator(selector).allTextContents()

describe.each(screens)('on a %s', screen => {
  const told = { weights: JSON.stringify({ t: { 0: 10 } }) }
  const weighted = groupOf({ a: has(0), b: { ...has(1, 2, 3, 4, 5, 6, 7, 8, 9), told } })
  const why = (loads: string) => `t-0 weighs 10 by itself. Members with more partitions have a load of ${loads}.`

  test('the live page shows loads, and says why a pod has a single partition', async () => {
    await watch(screen, { t: 10 }, weighted)
    expect(await textsOf('.count b')).toEqual([' · load 10', ' · load 9'])
    expect(await textsOf('.remark')).toEqual([why('9')])
    expect(String(await textsOf('header, main'))).not.toContain('measure')
    await screenshot(`live-loads-${screen}`)
    expect(await pick(chip('Members', 't-0'))).toBe('t-0: stays with client-a, weight 10')
    expect(await overflow()).toBe(0)
  })

  test('between the two rounds of a move, the live page has the true mean, and does not say to try again', async () => {
    const revoking = { ...has(1), claimed: { t: [1, 2, 3] }, told }
    await watch(screen, { t: 4 }, groupOf({ a: has(0), b: revoking, c: has() }))
    const text = await page.locator('main').textContent()
    expect(text).toMatch(/between the two rounds.*The mean is 4\.3\d*\./)
    expect(text).not.toContain('try again')
  })

  test('the live page follows measured weights, which several members keep', async () => {
    await watch(screen, { t: 4 }, groupOf({ a: has(0, 1), b: has(2, 3) }))
    expect(await textsOf('.count b, .remark')).toEqual([])
    const told = { weights: JSON.stringify({ t: { 0: 0.7, default: 0.1 } }) }
    fakeCluster({ t: 4 }, groupOf({ a: { ...has(0), told }, b: { ...has(1, 2, 3), told } }))
    await page.getByRole('log').getByText('the weights changed: 1 of 4 partitions moved').waitFor()
    expect(await textsOf('.count b')).toEqual([' · load 0.7', ' · load 0.3'])
  })

  test('both pages say that a group’s weights are measured, the live page also before there are any', async () => {
    const says = { load: { weights: '{}', isOverloaded: false, partitions: [] } }
    await watch(screen, { t: 4 }, groupOf({ a: { ...has(0, 1), says }, b: { ...has(2, 3), says } }))
    expect(await page.locator('header').textContent()).toContain('measures its load, no weights so far')
    fakeCluster({ t: 4 }, groupOf({ a: { ...has(0), says, told }, b: { ...has(1, 2, 3), says, told } }))
    await page.locator('.count b').first().waitFor()
    expect(await page.locator('header').textContent()).toContain('with measured weights')
    expect(await overflow()).toBe(0)
    await screenshot(`live-measured-${screen}`)
    await followLink()
    await page.locator('button', { hasText: '+ 1' }).click()
    await page.reload()
    expect(await page.locator('header').textContent()).toMatch(/group’s weights\. .* measures .* keeps them/)
    await screenshot(`lab-measured-${screen}`)
  })

  test('the lab compares the strategies of a weighted group by load', async () => {
    await watch(screen, { t: 10 }, weighted)
    await followLink()
    expect(await page.locator('.load:visible b').allTextContents()).toEqual(['13', '13', '12', '10', '10'])
    expect(await page.locator('.scores').textContent()).not.toMatch(/too many|least possible|Most on one/)
    expect(await page.locator('.best th').textContent()).toMatch(/^cooperative-sticky/)
    expect(await figuresOn('cooperative-sticky')).toEqual(['4', '4', '4–10'])
    expect(await board('cooperative-sticky').locator('.remark:visible').allTextContents()).toEqual([why('4–5')])
    expect(await overflow()).toBe(0)
    await screenshot(`lab-loads-${screen}`)
  })

  test('a restart of the command for another group begins a new log', async () => {
    await watch(screen, { t: 2 }, groupOf({ a: has(0, 1) }))
    fakeCluster({ t: 2 }, groupOf({ a: has(0), b: has(1) }))
    await page.getByRole('log').getByText('client-b joined').waitFor()
    await restartFor('other', { t: 2 }, groupOf({ c: has(0, 1) }))
    await page.getByRole('heading', { name: 'Group other' }).waitFor()
    expect(await textsOf('[role=log] p, .moved')).toEqual([])
    expect(await page.locator('main > h2').textContent()).toMatch(/^0 partitions moved/)
  })

  test('topics keep their letters in the lab, where kafkajs still deals them out in its leader’s order', async () => {
    // The package's own encoder would sort the topics.
    const subscription = { version: 0, topics: ['orders', 'audit'], userData: Buffer.alloc(0) }
    const bytes = { memberMetadata: AssignerProtocol.MemberMetadata.encode(subscription) }
    const a = { bytes, assigned: { orders: [0, 2], audit: [1] } }
    const b = { bytes, assigned: { orders: [1], audit: [0] } }
    await watch(screen, { audit: 2, orders: 3 }, groupOf({ a, b }, 'RoundRobinAssigner'))
    const labels = await textsOf('.token.topic')
    await followLink()
    expect([labels, await textsOf('.token.topic')]).toEqual(Array(2).fill(['A audit × 2', 'B orders × 3']))
    expect(await ownersOn('kafkajs')).toMatchObject({ 'orders-0': 'client-a', 'orders-2': 'one-more' })
  })

  test('a topic that nobody subscribes to, and that the lab leaves out, shifts no letter', async () => {
    const a = { topics: ['t', 'u'], assigned: { old: [0], t: [0], u: [0] } }
    await watch(screen, { old: 1, t: 1, u: 1 }, groupOf({ a }))
    const labels = await textsOf('.token.topic')
    await followLink()
    expect(labels).toEqual([...(await textsOf('.token.topic')), 'C old × 1'])
  })
})
