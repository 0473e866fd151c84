/** Tests `lab --group` on a broker that requires TLS and SASL, and that is killed while the page is open. */

import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import type { PollResponse } from '../../../src/tools/lab/poller'
import { groupFlags, runCommand } from '../../../test/support/inspect'
import type { RunningKafka } from '../../../test/support/kafka'
import { fewThreads } from '../../../test/support/kafka/properties'
import { passwords, saslSessionMs, startSecuredKafka } from '../../../test/support/secured'
import { startGroup } from '../../../test/support/shared-kafka'
import { until } from '../../../test/support/wait'
import { ownersOn, page, screenshot } from './browser'
import { untilLogged, untilShown, watch } from './watch'

describe('TLS and SASL (needs Java, OpenSSL and Chromium)', () => {
  let kafka: RunningKafka & { ca: string }
  beforeAll(async () => {
    kafka = await startSecuredKafka({ properties: fewThreads })
  })
  afterAll(() => kafka?.remove())

  const login = (password: string) => [
    ...['--ssl-ca', kafka.ca, '--sasl-mechanism', 'plain'],
    ...['--sasl-username', 'operator', '--sasl-password', password],
  ]

  test('a wrong password ends the command before it serves a page', async () => {
    const group = await startGroup({ topics: { refused: 1 }, traffic: 0 }, kafka)
    const { status, stdout, stderr } = await runCommand(['lab', ...groupFlags(group), ...login('mistyped')])
    expect({ status, stdout }).toEqual({ status: 1, stdout: '' })
    expect(stderr).toMatch(/^lab: the SASL authentication has failed.*\n$/)
  })

  test('the page follows a group beyond a SASL session and a restart of the broker, and gets no password', async () => {
    const group = await startGroup({ topics: { guarded: 4 }, traffic: 0 }, kafka)
    await group.add('a')
    const { owners } = await group.settled()
    await watch(group, 'desktop', ...login(passwords.operator))
    const responses: string[] = []
    const poll = async (): Promise<PollResponse> => {
      responses.push(await page.evaluate(() => fetch('live').then(response => response.text())))
      return JSON.parse(responses.at(-1)!)
    }
    const connectedAt = (await poll()).snapshot.at
    await untilShown(group, owners)
    await group.add('b')
    await untilLogged('b joined: 2 of 4 partitions moved')
    const isRenewed = async () => (await poll()).snapshot.at > connectedAt + saslSessionMs + 2000
    await until('a snapshot after the SASL session has expired', isRenewed, { everyMs: 250 })
    expect(responses.filter(text => /SASL|closed the connection/.test(text))).toEqual([])

    const shown = await ownersOn('Members')
    await kafka.nodes[0]!.kill()
    await page.getByRole('status').getByText('last known picture').waitFor({ timeout: 120_000 })
    await poll()
    expect(await ownersOn('Members')).toEqual(shown)
    await screenshot('live-outage')
    await kafka.nodes[0]!.start()
    await page.getByRole('status').waitFor({ state: 'detached', timeout: 120_000 })
    await untilShown(group, (await group.settled()).owners)
    expect([...responses, await page.content()].join()).not.toContain(passwords.operator)
  })
})
