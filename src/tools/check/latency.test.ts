import { expect, test } from '@jest/globals'
import { after, never, pass, timed, useFakeTimers } from '../../loop/group/testing/fake-timers'
import { refuse } from '../testing/fake-broker'
import { handOver } from './feature-checks'
import { type Finding, failsWith, twoOwners } from './findings'
import type { CheckGroup } from './group'
import { Latency } from './latency'
import { scaleOutAndIn } from './scaling'
import { TimedOut, TimeLimit } from './time-limit'

const errors = require('kafkajs/src/errors')
const { createErrorFromCode } = require('kafkajs/src/protocol/error')

type Answer = () => Promise<unknown>
const connectionRefused = new errors.KafkaJSConnectionError('refused', { code: 'ECONNREFUSED' })
const near: Answer = () => after(1)
const slow: Answer = () => after(900)
const dead: Answer = () => Promise.reject(connectionRefused)
const timeout = failsWith(new TimedOut(), 'no end')
const refusal = failsWith(createErrorFromCode(30), 'the broker answered GROUP_AUTHORIZATION_FAILED')
const missingRequest = failsWith(new errors.KafkaJSServerDoesNotSupportApiKey('none'), 'not offered')

async function start(answer = near) {
  useFakeTimers()
  const link = { answer }
  const send = () => link.answer() as Promise<never>
  const latency = new Latency({ groupId: 'g', open() {}, close() {}, send, sendWithRetries: send, sleep: after })
  await timed(latency.start())
  /** Judges a step that takes `ms`, during which the broker gives this `answer`. */
  async function step(finding: Finding, answer: Answer, ms = 20_000) {
    const limit = new TimeLimit(ms)
    link.answer = answer
    await pass(ms)
    return (await timed(latency.excuse(finding, limit)))[0]
  }
  return { latency, link, step }
}

test.each([
  ['killed', dead, 20_000],
  ['killed since the last ping', dead, 0],
  ['frozen', never, 20_000],
])('a broker that is %s is not blamed on the distance', async (_, answer, ms) => {
  const { step } = await start()
  const { verdict, seen } = await step(failsWith(connectionRefused, 'connection refused'), answer, ms)
  expect(verdict).toBe('untested')
  expect(seen).toMatch(/stopped answering: look at the broker, and run check again$/)
  expect(seen).not.toMatch(/round trip|closer/)
})

test.each([
  ['a step', timeout],
  ['a request', failsWith(new errors.KafkaJSRequestTimeoutError('late'), 'no answer')],
])('a timeout of %s on a slow link is untested, with the advice to move closer', async (_, finding) => {
  const { step } = await start()
  const seen = expect.stringMatching(/a round trip took \d+ ms: run check closer/)
  expect(await step(finding, slow)).toEqual({ verdict: 'untested', seen })
})

test.each([
  ['a refusal', refusal],
  ['a refusal that members retry', failsWith(new TimedOut(), 'joining with 0 and INCONSISTENT_GROUP_PROTOCOL')],
  ['a missing request', missingRequest],
  ['a request at which the broker hangs up', failsWith(new errors.KafkaJSConnectionClosedError('closed'), 'closed')],
])('%s fails on a slow link too', async (_, finding) => {
  const { step } = await start()
  expect(await step(finding, slow)).toMatchObject({ verdict: 'fails', seen: finding.seen })
})

test("a hand-over in which the old member's short session expires is untested only on a slow link", async () => {
  const old = { held: new Set(), assignor: { handOver: async () => ({ outcome: 'stopped' }) }, stop() {} }
  const successor = { rounds: [{}], assignor: { status: () => ({ handOver: 'waiting' }) } }
  const group = { running: [old], allowanceMs: 0, connect: () => ({ start: () => successor }) }
  const finding = await handOver(group as unknown as CheckGroup, new TimeLimit(Number.POSITIVE_INFINITY))
  const { step } = await start()
  expect(await step(finding, near)).toMatchObject({ verdict: 'fails' })
  const seen = expect.stringMatching(/ended with "stopped".*run check closer/)
  expect(await step(finding, slow)).toEqual({ verdict: 'untested', seen })
})

test('an outage excuses no two owners, refusal or later step, and an error response is no outage', async () => {
  const { link, step } = await start()
  for (const finding of [twoOwners, refusal, missingRequest]) expect(await step(finding, dead)).toBe(finding)
  link.answer = near
  await pass(1)
  expect(await step(timeout, near)).toBe(timeout)
  expect(await step(timeout, refuse(15))).toBe(timeout)
})

test('only a distant check names its round trip, and warns that a service needs longer timeouts', async () => {
  expect((await start()).latency.notice).toBeUndefined()
  expect((await start(() => after(300))).latency.notice).toMatch(/takes 300 ms.*service.*longer timeouts/)
})

test.each([
  [[2], 'cooperative', 'untested'],
  [[5], 'cooperative', 'fails'],
  [[1, 2, 3, 4, 5], 'eager', 'fails'],
])('with a slow link in the steps %j, many %s rounds in step 2 give "%s"', async (slowSteps, protocol, verdict) => {
  const { latency, link } = await start()
  let step = 0
  const group = {
    owners: { moves: 0, overlaps: 0, interruptions: 0 },
    running: [{ rounds: [{ protocol }] }],
    partitionCount: 12,
    roundCount: 0,
    connect: () => ({ start() {}, stop() {}, held: new Set() }),
    settled() {
      link.answer = slowSteps.includes(++step) ? slow : near
      group.roundCount += step === 2 ? 20 : 2
      return after(5000)
    },
  }
  const tools = { newLimit: () => new TimeLimit(20_000), findingOf: () => timeout, latency, showProgress() {} }
  const [findings] = await timed(scaleOutAndIn(group as unknown as CheckGroup, tools))
  expect(findings).toMatchObject({ sticky: { verdict: 'works' }, cooperative: { verdict } })
})
