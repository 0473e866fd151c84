/** Members that share a host. Their sessions outlast every wait, so a test that waits for a session timeout fails. */
import { appendFileSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import type { MemberProcess } from '../test/support/member-process'
import { startGroup } from '../test/support/shared-kafka'
import { until } from '../test/support/wait'
import { temporaryDirectory } from '../test/support/watchdog'

const consumer = { sessionTimeout: 600_000, rebalanceTimeout: 600_000 }
const deaths = ({ logs }: MemberProcess) => logs.filter(({ fields }) => fields.event === 'member-died')

/** Kills a member once its state file has `text`, by default its partitions. The file is written in the background. */
async function kill(
  member: MemberProcess,
  directory: string,
  text = JSON.stringify(Object.values(member.assignment)[0]),
) {
  const stateFiles = () =>
    readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter(name => name.endsWith('.note'))
  const isWritten = (content: string) => content.includes(`"memberId":"${member.name}-`) && content.includes(text)
  const stateFile = await until(`a state file with ${text}`, () =>
    stateFiles().find(name => isWritten(readFileSync(join(directory, name), 'utf8'))),
  )
  await member.kill()
  // A kill during a later write leaves an unfinished file. So that the moment does not matter, every kill leaves one.
  appendFileSync(join(directory, stateFile.replace(/note$/, 'new')), '')
}

test('two killed members come back one after the other, each to the partitions of one, and stop without a trace', async () => {
  const stateDirectory = temporaryDirectory('host')
  const group = await startGroup({ topics: { 'restart-host': 6 }, consumer, options: { stateDirectory } })
  const [a, b, living] = await group.add('a', 'b', 'living')
  await group.settled()
  const { memberId } = living!
  await Promise.all([kill(a!, stateDirectory), kill(b!, stateDirectory)])

  const c = await group.addWith('c')
  await group.settled()
  const d = await group.addWith('d')
  await group.settled()

  expect([c, d].flatMap(deaths).map(({ fields }) => fields)).toMatchObject([
    { removed: 2, partitions: 2 },
    { removed: 0, partitions: 2 },
  ])
  expect(living!.memberId).toBe(memberId)
  await group.nothingLost()
  await Promise.all(group.running.map(member => member.stop()))
  expect(readdirSync(stateDirectory, { recursive: true })).toHaveLength(1)
})

test('a member that is killed while its first JoinGroup waits is removed too', async () => {
  const stateDirectory = temporaryDirectory('host')
  const group = await startGroup({ topics: { 'restart-loop': 6 }, consumer, options: { stateDirectory } })
  const [frozen, first] = await group.add('frozen', 'first')
  await group.settled()
  frozen!.pause()
  await kill(first!, stateDirectory)
  const second = await group.addWith('second')
  await until('that the first is removed', () => deaths(second).length > 0)
  await until('that the second has joined', async () => {
    const { groups } = await group.admin.describeGroups([group.groupId])
    return groups[0]!.members.some(({ clientId }) => clientId === 'second')
  })
  await kill(second, stateDirectory, '"last":{')

  const third = await group.addWith('third')
  await until('that the second is removed', () => deaths(third).length > 0)
  frozen!.resume()
  await group.settled()
  expect(third.assignment).toEqual(first!.assignment)
})

test('a process in a crash loop stays out, so that another member reads its partitions, and can be stopped', async () => {
  const stateDirectory = temporaryDirectory('host')
  const group = await startGroup({ topics: { 'crash-loop': 4 }, consumer, options: { stateDirectory } })
  const healthy = await group.addWith('healthy')
  const partitionsOf = ({ assignment }: MemberProcess) => Object.values(assignment).flat().length
  for (const death of [1, 2, 3]) {
    const broken = await group.addWith('broken', { handlerDelayMs: consumer.sessionTimeout })
    await until('that both have their share', () => [healthy, broken].every(each => partitionsOf(each) === 2))
    await kill(broken, stateDirectory, `"earlyDeaths":${death}`)
  }

  const next = await group.addWith('broken')
  await until('that the healthy member has all partitions', () => partitionsOf(healthy) === 4)
  await next.stop()

  const warnings = next.logs.filter(({ level }) => level === 'WARN').map(({ fields }) => fields)
  expect([next.joins, warnings]).toMatchObject([[], [{ event: 'crash-loop', crashes: 3, removed: 1 }]])
  await group.nothingLost()
})
