/** Tests the forms that edit a scenario, on a desktop and on a phone: refusals, input, focus and long names. */

import { describe, expect, test } from '@jest/globals'
import { board, isInView, open, overflow, page, pick, screens, screenshot } from './browser'
import { button, click, field, fill, note, press, steps } from './controls'

describe.each(screens)('on a %s', screen => {
  const alert = () => page.locator('[role=alert]')
  const focused = () => page.evaluate(() => document.activeElement!.closest('button')?.textContent?.trim())

  test.each([
    ['start with my own …', 'Topics', 'a=500', '500 partitions exceed this page'],
    ['start with my own …', 'Topics', 'a=3 a=5', 'topic "a" is given twice'],
    ['start with my own …', 'Topics', 'a=3 b', '"b" is not a name with a partition count, such as orders=12'],
    ['+ topic', 'Name', 'orders', '"orders" already exists'],
    ['+ topic', 'Partitions', '399', '471 partitions exceed'],
    ['+ consumers …', 'Name', '180-v2', '"180-v2" is already in the group'],
  ])('%s refuses %s %s in view, and keeps the input', async (form, label, value, message) => {
    await open('#preset=deploy', { screen })
    await click(form)
    if (form === '+ topic') await fill({ Name: 'new' })
    await fill({ [label]: value })
    await press('Enter')
    expect(await note()).toContain(message)
    expect([await isInView(alert()), await isInView(field(label))]).toEqual([true, true])
    expect(await field(label).inputValue()).toBe(value)
    expect(await steps()).toHaveLength(5)
    if (value === 'a=500') await screenshot(`refusal-${screen}`)
  })

  test('the Topics field states its format, and a corrected input is accepted', async () => {
    await open('#preset=deploy', { screen })
    await click('start with my own …')
    expect(await page.locator('form').textContent()).toContain('name=partitions')
    await fill({ Topics: 'a=500' })
    await click('Start')
    await fill({ Topics: 'a=5' })
    await click('Start')
    await button('orders × 72').waitFor({ state: 'detached' })
    expect(await page.locator('form, [role=alert]').count()).toBe(0)
  })

  test.each([[['+ 1']], [['deploy']], [['180-v2', 'Crash']]])(
    'after %j, the dropped steps are in view',
    async names => {
      await open('#preset=deploy', { screen })
      await click(...names)
      expect(await note()).toContain('2 of the steps had to be dropped')
      expect(await isInView(alert())).toBe(true)
    },
  )

  test('a deploy without consumers is refused', async () => {
    await open('#preset=idle&step=0', { screen })
    await click('c1', 'Crash', 'deploy')
    expect(await note()).toContain('there is no consumer to replace')
  })

  test('unticking a topic unticks "every topic", and ticking that ticks all', async () => {
    await open('#preset=one-crashes', { screen })
    await click('api-1')
    await field('payments').uncheck()
    expect(await field('every topic').isChecked()).toBe(false)
    await click('Apply')
    await field('every topic').check()
    expect(await field('payments').isChecked()).toBe(true)
    await click('Apply')
    expect((await steps()).slice(1)).toEqual(['api-1 subscribes to orders', 'api-1 subscribes to every topic'])

    await click('+ consumers …')
    await field('orders').uncheck()
    await click('Add', 'api-3')
    expect(await field('orders').isChecked()).toBe(false)
  })

  test.each([
    [['+ consumers …', 'Add'], '+ consumers …'],
    [['start with my own …', 'Start'], '0'],
    [['api-1', 'Crash'], '+ consumers …'],
    [['api-1', 'Remove'], '+ consumers …'],
    [['api-1', 'Apply'], 'Apply'],
    [['A orders × 6', 'Delete'], '+ topic'],
    [['Step back'], '←'],
    [['Step back', '+ 1', 'Dismiss'], '+ consumers …'],
  ])('after %j, the focus is on %s', async (names, heir) => {
    await open('#preset=one-crashes', { screen })
    for (const name of names) await button(name).press('Enter')
    // A button that has become disabled loses the focus only with the next frame.
    await page.evaluate(() => new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done))))
    expect(await focused()).toBe(heir)
    expect(await isInView(page.locator(':focus'))).toBe(true)
  })

  test.each([60, 249])('names of %i characters do not make the page scroll sideways', async length => {
    const [topic, id] = ['t', 'c'].map(letter => letter.repeat(length)) as [string, string]
    await open('#preset=one-crashes', { screen })
    const overflows: number[] = []
    const measure = async () => overflows.push(await overflow())
    for (let twice = 0; twice < 2; twice++) {
      await click('+ topic')
      await fill({ Name: topic })
      await click('Add')
      await measure()
    }
    await click(`C ${topic} × 6`)
    await measure()
    await click('+ consumers …')
    await fill({ Name: id, Rack: id })
    await measure()
    await click('Add', id)
    await board('cooperative-sticky').getByText('Why').click()
    await measure()
    expect(overflows).toEqual([0, 0, 0, 0, 0])
    expect(await pick(board('cooperative-sticky').locator('.moved').last())).toContain(id)
    expect(await overflow()).toBe(0)
    if (length === 60) await screenshot(`long-names-${screen}`)
  })
})
