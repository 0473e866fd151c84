import { expect, test } from '@jest/globals'
import type { EachMessagePayload } from 'kafkajs'
import { pass } from '../../group/testing/fake-timers'
import { commit, fakeRun, type Options, records } from '../testing/fake-run'
import { Admission } from './admission'
import { HandlerTurn } from './handlers'

type Message = EachMessagePayload['message']

/** Begins a turn of `a`, whose batch has `count` messages. */
async function start(handle: (message: Message) => unknown, options: Options = {}, count = 8) {
  const fake = fakeRun({ eachMessage: payload => handle((payload as EachMessagePayload).message), ...options })
  const { a, run } = fake
  a.cursor.recordsFetched(records(0, count))
  const admission = new Admission(run, fake.commits.limits, fake.seeks, fake.retries)
  const turn = new HandlerTurn(a, run, fake.commits, fake.seeks, admission)
  run.turns.set(a.name, turn)
  const open = await a.buffer.take()
  return { ...fake, open, handleAll: () => turn.eachMessage(open, () => false) }
}

/** Lets another worker make its auto commit while the turn decodes its second slice. Returns that slice's start. */
function commitBetweenSlices({ open, commits }: Awaited<ReturnType<typeof start>>) {
  const seen = { start: Number.POSITIVE_INFINITY }
  const decodeNext = open.decodeNext.bind(open)
  open.decodeNext = async () => {
    await decodeNext()
    seen.start = Number(open.next!.offset)
    commits.autoCommit()
  }
  return seen
}

test.each(['throws', 'hangs'])('the records before a call that %s are committed', async how => {
  const fake = await start(
    ({ offset }) => {
      if (Number(offset) !== slice.start + 3) return
      if (how === 'throws') throw new Error('failed')
      return new Promise(() => {})
    },
    {},
    5000,
  )
  const slice = commitBetweenSlices(fake)
  fake.handleAll().catch(() => {})
  await pass()
  await fake.requests[0]!.respond({})
  fake.commits.autoCommitIdlePartitions()
  await pass()
  expect(fake.sentCommits()).toEqual([`0@${slice.start}`, `0@${slice.start + 3}`])
})

test('a record that its handler has committed does not count as uncommitted', async () => {
  const fake = await start(({ offset }): unknown => offset === '7' && void commit(fake, 8), { autoCommit: false })
  await fake.handleAll()
  expect(fake.a.firstUncommitted).toBe(null)
})

test('a handler that raises the offset in its message skips no record', async () => {
  const fake = await start(message => {
    const { offset } = message
    message.offset = String(Number(offset) + 1)
    if (offset !== '3') return
    fake.run.pauseChanged('t', [0])
    fake.paused.add(0)
  })
  await fake.handleAll()
  expect(fake.a.cursor.position).toBe(4n)
})

test('a handler may take the offset out of its message', async () => {
  const fake = await start(message => Reflect.deleteProperty(message, 'offset'))
  await fake.handleAll()
  expect(fake.a.cursor.position).toBe(8n)
})

test('the fence knows of all records that a manual commit covers', async () => {
  const fake = await start(({ offset }): unknown => offset === '7' && void commit(fake, 8), { autoCommit: false })
  await fake.handleAll()
  const causeAfter = (offset: bigint) => {
    const offsets = new Map([[fake.a.name, offset]])
    fake.run.unrepeatable.transactionCommitted(offsets)
    return fake.run.unrepeatable.causeIn(offsets)
  }
  expect([causeAfter(7n), causeAfter(8n)]).toEqual(['committed', undefined])
})
