/** Tests the command `check`. secured.test.ts has its permissions, and long/alone/check.test.ts the long cases. */
import type { ChildProcess } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, test } from '@jest/globals'
import { clientOf } from '../../../test/support/broker-view'
import { runCommand } from '../../../test/support/inspect'
import { sharedAdmin, sharedKafka, startGroup } from '../../../test/support/shared-kafka'
import { createTopics } from '../../../test/support/topics'
import { until } from '../../../test/support/wait'
import { temporaryDirectory } from '../../../test/support/watchdog'
import { allWork, checkWith, flaws, verdictsOf } from './command'

const topic = 'checked'
const brokers = ['--brokers', sharedKafka.brokers.join()]
const groupIds = async () => (await sharedAdmin.listGroups()).groups.map(({ groupId }) => groupId)
const membersOf = async (groupId: string) => (await sharedAdmin.describeGroups([groupId])).groups[0]!.members

beforeAll(async () => {
  await createTopics(sharedAdmin, { [topic]: 6, 'checked-single': 1 })
  const producer = clientOf(sharedKafka).producer()
  await producer.connect()
  await producer.send({ topic, messages: Array.from({ length: 12 }, () => ({ value: 'confidential' })) })
  await producer.disconnect()
})

test('finds that everything works on Kafka, with two small Fetches, and leaves nothing behind', async () => {
  const offsets = await sharedAdmin.fetchTopicOffsets(topic)
  const flags = ['--topic', topic, '--group', 'checking']
  const { status, verdicts, stdout, stderr } = await checkWith('shows each Fetch', sharedKafka, ...flags)
  expect({ status, verdicts, stderr }).toEqual({ status: 0, verdicts: allWork, stderr: 'Fetch of 1\n'.repeat(2) })
  expect(stdout).not.toMatch(/confidential|logged/)
  expect(await groupIds()).not.toContain('checking')
  expect(await sharedAdmin.fetchTopicOffsets(topic)).toEqual(offsets)
})

test('a feature check with too few partitions is untested, and --config takes an ES module', async () => {
  const config = join(temporaryDirectory('config'), 'kafka.mjs')
  writeFileSync(
    config,
    `export default await Promise.resolve({ brokers: () => ${JSON.stringify(sharedKafka.brokers)} })`,
  )
  const { status, stdout } = await runCommand(['check', '--config', config, '--topic', 'checked-single'])
  const untested = {
    'sticky assignment': 'untested',
    'cooperative rebalance': 'untested',
    'static membership': 'untested',
  }
  expect({ status, verdicts: verdictsOf(stdout) }).toEqual({ status: 1, verdicts: { ...allWork, ...untested } })
})

test.concurrent.each(flaws)(
  'if the broker %s, %s fails and the exit status is %i',
  async (flaw, feature, status, seen) => {
    const result = await checkWith(flaw, sharedKafka, '--topic', topic)
    const verdicts = { ...(status === 0 && allWork), [feature]: 'fails' }
    expect(result).toMatchObject({ status, verdicts, stdout: expect.stringContaining('The group was deleted') })
    expect(result.stdout).toMatch(new RegExp(`^${feature} .*${seen}`, 'm'))
  },
)

test('if the producers of kafkajs cannot be patched, only the fencing of transactions fails', async () => {
  const { status, verdicts } = await checkWith('has other producers', sharedKafka, '--topic', topic)
  expect({ status, verdicts }).toEqual({ status: 0, verdicts: { ...allWork, 'fencing of transactions': 'fails' } })
})

test('refuses a group with members, one with offsets, and one that it cannot describe', async () => {
  const group = await startGroup({ topics: { 'checked-in-use': 2 } })
  const flags = ['--topic', topic, '--group', group.groupId]
  const refusal = (status: number, why: string) =>
    expect.objectContaining({ status, verdicts: {}, stderr: expect.stringContaining(why) })
  const [member] = await group.add('a')
  await group.settled()
  expect(await checkWith('', sharedKafka, ...flags)).toEqual(refusal(2, 'has members'))
  expect(await checkWith('has no DescribeGroups', sharedKafka, ...flags)).toEqual(refusal(1, 'left alone'))
  expect(member!.joins).toHaveLength(1)
  await group.everyRecordOnce()
  await member!.stop()
  expect(await checkWith('', sharedKafka, ...flags)).toEqual(refusal(2, 'has offsets'))
})

test('a missing topic is invalid input', async () => {
  const stderr = expect.stringContaining('the cluster has no topic "checked-missing"')
  expect(await runCommand(['check', ...brokers, '--topic', 'checked-missing'])).toMatchObject({ status: 2, stderr })
})

test.each(['throws', 'rejects'])(
  'if --config %s from a timer, it is not quoted, and the group is deleted',
  async how => {
    const { status, stdout, stderr } = await checkWith(`${how} later`, sharedKafka, '--topic', topic, '--group', how)
    expect({ status, stderr }).toEqual({ status: 1, stderr: expect.stringMatching(/^uncaught Error.*\n$/) })
    expect(stdout + stderr).not.toContain('hunter2')
    expect(await groupIds()).not.toContain(how)
  },
)

test('deletes its group after Ctrl-C, also if that comes twice', async () => {
  let child!: ChildProcess
  const args = ['check', ...brokers, '--topic', topic, '--group', 'interrupted']
  const checking = runCommand(args, {}, started => (child = started))
  await until('that the group has members', async () => (await membersOf('interrupted')).length > 0)
  child.kill('SIGINT')
  child.stdout!.once('data', () => child.kill('SIGINT'))
  expect((await checking).stdout).toMatch(/untested +interrupted.*The group was deleted/s)
  expect(await groupIds()).not.toContain('interrupted')
})
