import { once } from 'node:events'
import { describe, expect, test } from '@jest/globals'
import { clientOf, movedBetween } from '../../../test/support/broker-view'
import type { GroupDriver } from '../../../test/support/driver'
import { inspect } from '../../../test/support/inspect'
import { startGroup } from '../../../test/support/shared-kafka'
import { withInstanceId } from '../../versions/scenarios'
import { board, chip, figuresOn, overflow, ownersOn, page, pick, screens, screenshot } from './browser'
import { server, totalMoved, untilLogged, untilShown, watch } from './watch'

let group: GroupDriver

test('the page and inspect show who waits, warms up and leaves (needs Chromium)', async () => {
  const options = (version: string) => ({ version, takeOverTimeoutMs: 120_000 })
  group = await startGroup({ topics: { watched: 4 }, traffic: 0, options: options('v1') })
  await group.add('old-1', 'old-2')
  await group.settled()
  await watch(group)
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
  await watch(group)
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
  await watch(group)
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
  await watch(group)
  await untilShown(group, before.owners)
  expect(await page.locator('header').textContent()).toContain('Stable · sticky · 2 members · 8 partitions')
  expect(await page.getByText(markup).first().isVisible()).toBe(true)

  await group.add('api-2')
  const { owners, rebalance } = await group.settled()
  await untilShown(group, owners)
  const { moved } = rebalance!
  expect(await page.getByRole('log').textContent()).toContain(`api-2 joined: ${moved} of 8 partitions moved`)
  await page.getByRole('heading', { name: `${moved} partitions moved since` }).waitFor()
  await screenshot('live')

  await page.getByText('Try changes in the lab').click()
  await page.getByRole('heading', { name: 'one-more joins' }).waitFor()
  expect(await figuresOn('sticky')).toEqual(['2', '8', '2'])
  await page.goBack()
  await untilShown(group, owners)

  server.kill('SIGUSR2')
  expect(await page.getByRole('status').textContent()).toMatch(/cannot be reached|in \d+ ms/)
  server.kill('SIGUSR2')
  await page.getByRole('status').waitFor({ state: 'detached', timeout: 120_000 })

  server.kill('SIGSTOP')
  await page
    .getByRole('status')
    .getByText(/last known picture.*server does not respond/)
    .waitFor({ timeout: 120_000 })
  server.kill('SIGCONT')
  await page.getByRole('status').waitFor({ state: 'detached', timeout: 120_000 })

  await page.goto('about:blank')
  server.kill('SIGINT')
  expect(await once(server, 'exit')).toEqual([0, null])
})

describe.each(screens)('on a %s (needs Chromium)', screen => {
  test('a group that hangs at its first record has no lag of 0, and an outage is called one', async () => {
    const topic = `hanging_${screen}_`.padEnd(60, 'x')
    group = await startGroup({ topics: { [topic]: 1 }, traffic: 0, groupId: topic, handlerDelayMs: 3_600_000 })
    const producer = clientOf(group.kafka).producer()
    await producer.connect()
    await producer.send({ topic, messages: Array(1000).fill({ value: 'v' }) }).finally(() => producer.disconnect())
    await group.add('hangs')
    const { owners } = await group.settled()
    await watch(group, screen)
    await untilShown(group, owners)
    expect(await page.locator('.count').textContent()).toContain('lag unknown: 1 partition without a committed offset')
    expect(await page.locator('body').textContent()).not.toContain('lag 0')
    expect(await overflow()).toBe(0)

    server.kill('SIGUSR2')
    expect(await page.getByRole('status').textContent()).toMatch(/^This is the last known picture, from \d/)
    await screenshot(`live-hanging-${screen}`)
  })

  test('another pod with the same client id and host is no restart, and its moves are the leader’s', async () => {
    const options = { stateDirectory: false } as const
    group = await startGroup({ topics: { [`alike-${screen}`]: 12 }, traffic: 0, options })
    for (const name of ['a', 'b', 'c']) await group.addWith(name, { clientId: 'pod' })
    const { owners } = await group.settled()
    await watch(group, screen)
    await untilShown(group, owners)
    await group.member('c').kill()
    await group.addWith('d', { clientId: 'pod' })
    const after = await group.settled()
    await untilShown(group, after.owners)
    expect([after.rebalance!.moved, await totalMoved()]).toEqual([4, 4])
    expect(await page.getByRole('log').textContent()).not.toContain('restarted')
  })

  test('the page and inspect say that added partitions are not noticed yet', async () => {
    const topic = `grown-${screen}`
    group = await startGroup({ topics: { [topic]: 4 }, traffic: 0, consumer: { metadataMaxAge: 3_600_000 } })
    await group.add('a', 'b')
    const { owners } = await group.settled()
    await watch(group, screen)
    await untilShown(group, owners)
    await group.grow(topic, 6)
    const note = `has not noticed new partitions yet (${topic} 4-5)`
    expect(await page.locator('.note', { hasText: note }).textContent()).toContain('metadataMaxAge')
    expect((await inspect(group)).group!.notes).toEqual([expect.stringContaining(note)])
    expect([await page.locator('.note').count(), await overflow()]).toEqual([1, 0])
    await screenshot(`live-grown-${screen}`)
  })

  test('the log outlasts a visit to the lab and a reload, and an empty group keeps its topics there', async () => {
    const topic = `kept-${screen}`
    group = await startGroup({ topics: { [topic]: 6 } })
    await group.add('a')
    await watch(group, screen)
    await untilShown(group, (await group.settled()).owners)
    await group.add('b')
    await untilLogged('b joined: 3 of 6 partitions moved')
    const total = await page.locator('main > h2').textContent()
    await page.getByText('Try changes in the lab').click()
    await page.getByRole('heading', { name: 'one-more joins' }).waitFor()
    for (const comeBack of [() => page.goBack(), () => page.reload()]) {
      await comeBack()
      expect(await page.locator('main > h2').textContent()).toBe(total)
      expect(await page.getByRole('log').textContent()).toContain('b joined: 3 of 6')
      expect(await pick(board('Members').locator('.moved').first())).toContain('b joined')
    }

    await group.nothingLost()
    for (const member of group.running) await member.stop()
    await page.locator('header', { hasText: 'Empty' }).waitFor()
    await page.getByText('Try changes in the lab').click()
    await page.getByRole('button', { name: `${topic} × 6` }).waitFor()
    expect(await figuresOn('sticky')).toEqual(['0', '0', '6'])
  })

  test('the lab and inspect go by a live group’s weights', async () => {
    const topic = `weighted-${screen}`
    const weights = { [topic]: { 0: 10 } }
    group = await startGroup({ topics: { [topic]: 7 }, traffic: 0, options: { weights } })
    await group.add('a', 'b')
    const before = await group.settled()
    const { group: shown, whatIf } = await inspect(group, '--reasons')
    expect(shown).toMatchObject({ weights, verdict: { balance: { min: 1, max: 6 }, optimum: true } })
    expect(whatIf!.answer.reasons).toEqual([])
    await watch(group, screen)
    await page.locator('header', { hasText: 'with weights' }).waitFor()
    await page.getByText('Try changes in the lab').click()
    await page.getByText('use the live group’s weights').waitFor()
    await group.add('c')
    const moved = movedBetween(before.owners, (await group.settled()).owners)
    expect(await figuresOn('cooperative-sticky')).toEqual([`${moved.length}`, '3', '3–10'])
    await screenshot(`weights-${screen}`)
  })

  test('when all consumers stop and two start, the total counts what is drawn as moved', async () => {
    const topic = `again-${screen}`
    group = await startGroup({ topics: { [topic]: 12 }, traffic: 0 })
    const [old] = await group.add('old')
    const { owners } = await group.settled()
    await watch(group, screen)
    await untilShown(group, owners)
    await old!.stop()
    await untilLogged('old left: 12 partitions became unassigned')
    await group.add('a')
    await untilShown(group, (await group.settled()).owners)
    expect([await board('Members').locator('.moved').count(), await totalMoved()]).toEqual([12, 12])
    expect(await pick(chip('Members', `${topic}-3`))).toBe(`${topic}-3: old → a, old has left`)

    await group.add('b')
    await untilShown(group, (await group.settled()).owners)
    expect([await board('Members').locator('.moved').count(), await totalMoved()]).toEqual([6, 18])
    expect(await pick(board('Members').locator('.moved').last())).toMatch(/a → b, .* b joined$/)
    await screenshot(`live-again-${screen}`)
  })
})
