/** Runs the command line with default flags against a broker with TLS and SASL, behind a proxy that delays each byte. */
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import type { PollResponse } from '../../../src/tools/lab/poller'
import { GroupDriver } from '../../../test/support/driver'
import { runCommand } from '../../../test/support/inspect'
import { startProxies } from '../../../test/support/proxy'
import { passwords, startSecuredKafka } from '../../../test/support/secured'
import { until } from '../../../test/support/wait'
import { allWork, flaws, verdictsOf } from '../../suite/check/command'

const config = join(__dirname, '../../suite/check/tampering.cjs')
const check = ['check', '--topic', 'checked']
let kafka: Awaited<ReturnType<typeof startSecuredKafka>>
let group: GroupDriver

async function startFrom(roundTripMs: number, args: string[], flaw = '') {
  const proxy = (await startProxies(kafka.brokers))[0]!
  proxy.impairment = { delayMs: roundTripMs / 2 }
  const env = {
    FLAW: flaw,
    BROKERS: kafka.brokers.join(),
    PROXY_PORT: String(proxy.port),
    KAFKA_SSL_CA: kafka.ca,
    KAFKA_SASL_MECHANISM: 'plain',
    KAFKA_SASL_USERNAME: 'admin',
    KAFKA_SASL_PASSWORD: passwords.admin,
  }
  let child!: ChildProcess
  const ended = runCommand([...args, '--config', config], env, started => (child = started))
    .then(result => ({ ...result, verdicts: verdictsOf(result.stdout) }))
    .finally(() => proxy.close())
  return { proxy, child, ended }
}

const runFrom = (...args: Parameters<typeof startFrom>) => startFrom(...args).then(({ ended }) => ended)

describe('from afar (needs Java and OpenSSL)', () => {
  beforeAll(async () => {
    kafka = await startSecuredKafka({ properties: { 'connections.max.reauth.ms': '0' } })
    group = await GroupDriver.start(kafka, { topics: { checked: 6 } })
    await group.add('a')
    await group.settled()
  })
  afterAll(async () => {
    await group?.close()
    await kafka?.remove()
  })

  test.concurrent.each([500, 300])('check finds that everything works at a round trip of %i ms', async ms => {
    const { status, verdicts, stdout } = await runFrom(ms, check)
    expect(stdout).not.toMatch(/fails|untested|not deleted/)
    expect(stdout).toMatch(/^A round trip takes \d+ ms.*longer timeouts/m)
    expect({ status, verdicts }).toEqual({ status: 0, verdicts: allWork })
  })

  test.concurrent.each<(typeof flaws)[number]>([
    // The member's session expires in the end, which must not pass for its removal.
    ['ignores LeaveGroup for others', 'removal of a crashed member', 0, 'has not shared out'],
    ['answers no JoinGroup', 'sticky assignment', 1, 'has not shared out'],
    ...flaws,
  ])('if the broker %s, %s still fails at 300 ms', async (flaw, feature, status, seen) => {
    const result = await runFrom(300, check, flaw)
    expect(result.stdout).toMatch(new RegExp(`^${feature} +fails .*${seen}`, 'm'))
    expect(result).toMatchObject({ status, verdicts: { ...(status === 0 && allWork), [feature]: 'fails' } })
  })

  test.concurrent.each([
    ['slows down for good', { delayMs: 500 }, Number.POSITIVE_INFINITY, 'run check closer'],
    ['stalls until the time of a step is up', { stalled: true }, 21_000, 'stopped answering'],
  ])('no feature fails if the link %s', async (_, impairment, ms, advice) => {
    const { proxy, child, ended } = await startFrom(0, check)
    child.stdout!.on('data', text => {
      if (!/cooperative rebalance/.test(text)) return
      proxy.impairment = impairment
      if (Number.isFinite(ms)) setTimeout(() => (proxy.impairment = {}), ms)
    })
    const { stdout } = await ended
    expect(stdout).toMatch(new RegExp(`^hand-over +untested .* ${advice}`, 'm'))
    expect(stdout).not.toContain('fails')
  })

  test.concurrent('no feature fails if the broker refuses the longer session of a distant check', async () => {
    const { stdout } = await runFrom(300, check, 'allows no session above 30 s')
    expect(stdout).toMatch(/^sticky assignment +untested .* run check closer/m)
    expect(stdout).not.toContain('fails')
  })

  test.concurrent('inspect shows a group at 500 ms', async () => {
    const { status, stdout, stderr } = await runFrom(500, ['inspect', '--group', group.groupId, '--format', 'json'])
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' })
    expect(JSON.parse(stdout).group).toMatchObject({ state: 'Stable', members: [{ clientId: 'a' }], notes: [] })
  })

  test.concurrent("lab's live page recovers from a failed read at 500 ms", async () => {
    const { proxy, child, ended } = await startFrom(500, ['lab', '--group', group.groupId])
    try {
      const url = new URL('live', /http:\S+/.exec(String(await once(child.stdout!, 'data')))![0])
      const hasProblem = async () => ((await (await fetch(url)).json()) as PollResponse).problem !== null
      proxy.close()
      await until('a failed read', hasProblem)
      await proxy.open()
      await until('a successful read', async () => !(await hasProblem()))
    } finally {
      child.kill()
      await ended
    }
  })
})
