/** Runs `lab --group` for a test, and opens its page. Importing this file registers the hook that ends the command. */

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { afterEach } from '@jest/globals'
import type { GroupDriver } from '../../../test/support/driver'
import { groupFlags } from '../../../test/support/inspect'
import { until } from '../../../test/support/wait'
import { open, ownersOn, page, type Screen } from './browser'

export let server: ChildProcess
afterEach(() => page?.goto('about:blank').then(() => void server?.kill('SIGKILL')))

export async function watch(group: GroupDriver, screen: Screen = 'desktop', ...more: string[]): Promise<void> {
  const program = ['--require', join(__dirname, 'outage.cjs'), join(__dirname, '../../../dist/tools/main.js'), 'lab']
  const flags = [...groupFlags(group), '--interval', '500', ...more]
  server = spawn(process.execPath, [...program, ...flags], { stdio: ['ignore', 'pipe', 'inherit'] })
  await open(/http:\S+/.exec(String(await once(server.stdout!, 'data')))![0], { screen })
}

export const untilLogged = (text: string) => page.getByRole('log').getByText(text).waitFor({ timeout: 120_000 })

export const untilShown = (group: GroupDriver, owners: ReadonlyMap<string, string>) =>
  until('that the page shows the assignment', async () => {
    const shown = await ownersOn('Members')
    return [...owners].every(([partition, name]) => shown[partition] === group.member(name).memberId)
  })

export const totalMoved = async () => Number.parseInt((await page.locator('main > h2').textContent())!, 10)
