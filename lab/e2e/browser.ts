/** Gives each test of the importing file a real Chromium, and fails the test on console errors or external requests. */

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, afterEach, expect, jest, test } from '@jest/globals'
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core'

const root = join(__dirname, '../..')
const paths = ['/usr/bin/chromium', '/usr/bin/chromium-browser', '/usr/bin/google-chrome']
const executablePath = process.env.CHROMIUM || paths.find(existsSync) || ''

/** Like `test`, but skipped if there is no Chromium. */
export const browserTest = executablePath ? test : test.skip
/** The page that was opened last. */
export let page: Page
let browser: Browser | undefined
const errors: string[] = []

jest.setTimeout(300_000)
afterEach(async () => {
  for (const context of browser?.contexts() ?? []) await context.close()
  expect(errors.splice(0)).toEqual([])
})
afterAll(async () => browser?.close())

/** Opens a URL. A bare fragment opens the built page from disk. */
export async function open(url: string, options: BrowserContextOptions = {}): Promise<void> {
  const { href } = new URL(url, pathToFileURL(join(root, 'lab/dist/index.html')))
  browser ??= await chromium.launch({ executablePath, args: ['--disable-gpu', '--disable-quic'] })
  page = await browser.newPage({ viewport: { width: 1440, height: 1000 }, reducedMotion: 'reduce', ...options })
  page.on('console', message => ['error', 'warning'].includes(message.type()) && errors.push(message.text()))
  page.on('pageerror', error => errors.push(String(error.stack)))
  page.on('request', request => request.url().startsWith(href.split('#')[0]!) || errors.push(request.url()))
  await page.goto(href)
}

export const screenshot = (name: string) =>
  page.screenshot({ path: join(root, `build/lab/${name}.png`), fullPage: true })

export const board = (name: string) => page.getByLabel(name, { exact: true })

/** Maps each `topic-partition` to the consumer in whose row the named board shows it. */
export const ownersOn = (name: string, chips = '.chip:not(.waiting)'): Promise<Record<string, string>> =>
  board(name)
    .locator(chips)
    .evaluateAll((all: HTMLElement[]) =>
      Object.fromEntries(
        all.map(chip => [chip.title.split(':')[0], chip.closest<HTMLElement>('.row')!.dataset.member]),
      ),
    )

/** Reads the figures of a board: moved partitions, stopped partitions, partitions per consumer, and idle consumers. */
export const figuresOn = (name: string) => board(name).locator('dd').allTextContents()
