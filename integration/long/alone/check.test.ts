import type { ChildProcess } from 'node:child_process'
import { expect, test } from '@jest/globals'
import { adminOf } from '../../../test/support/broker-view'
import { runCommand } from '../../../test/support/inspect'
import { startKafka } from '../../../test/support/kafka'
import { sharedAdmin, sharedKafka } from '../../../test/support/shared-kafka'
import { createTopics } from '../../../test/support/topics'
import { Unrecoverable, until } from '../../../test/support/wait'
import { allWork, checkWith } from '../../suite/check/command'

test('check ends, and says why, if the broker answers no JoinGroup', async () => {
  await createTopics(sharedAdmin, { 'checked-in-vain': 2 })
  const { status, verdicts } = await checkWith('answers no JoinGroup', sharedKafka, '--topic', 'checked-in-vain')
  expect(status).toBe(1)
  expect(verdicts).toMatchObject({
    'sticky assignment': 'fails',
    'hand-over': 'untested',
    'detection of truncated logs': 'works',
  })
})

test('check works with a topic of 300 partitions', async () => {
  await createTopics(sharedAdmin, { 'checked-wide': 300 })
  await until('that the broker has created the logs', () => sharedAdmin.fetchTopicOffsets('checked-wide'))
  expect(await checkWith('', sharedKafka, '--topic', 'checked-wide')).toMatchObject({ status: 0, verdicts: allWork })
  await sharedAdmin.deleteTopics({ topics: ['checked-wide'] })
})

test("with Kafka's defaults, check creates no topic, and deletes its group after Ctrl-C in the first round", async () => {
  const properties = { 'auto.create.topics.enable': 'true', 'group.initial.rebalance.delay.ms': '3000' }
  const kafka = await startKafka({ properties })
  const admin = adminOf(kafka)
  try {
    await admin.connect()
    await createTopics(admin, { orders: 2 })
    const flags = ['check', '--brokers', kafka.brokers.join(), '--group', 'trial', '--topic']
    expect(await runCommand([...flags, 'missing'])).toMatchObject({ status: 2 })
    let child!: ChildProcess
    const checking = runCommand([...flags, 'orders'], {}, started => (child = started))
    await until('a member', async () => {
      if (child.exitCode !== null) throw new Unrecoverable(`check has ended: ${JSON.stringify(await checking)}`)
      return (await admin.describeGroups(['trial'])).groups[0]!.members.length > 0
    })
    child.kill('SIGINT')
    expect(await checking).toMatchObject({ status: 1, stdout: expect.stringContaining('The group was deleted') })
    expect((await admin.listGroups()).groups).toEqual([])
    expect(await admin.listTopics()).not.toContain('missing')
  } finally {
    await admin.disconnect()
    await kafka.remove()
  }
})
