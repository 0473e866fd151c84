/** The deploy of the README's first diff, with kafkajs' default timeouts, and its rollback. */
import { expect, test } from '@jest/globals'
import { startGroup } from '../../test/support/shared-kafka'
import { plainAssignerAndBack } from '../versions/scenarios'

test('a running group changes from stock kafkajs to a bare stickyAssignor() and back, and loses no record', async () => {
  const group = await startGroup({ topics: { 'first-diff': 12 }, defaultTimeouts: true })
  await plainAssignerAndBack(group)
  await group.everyRecordOnce({ plainAsStock: true })
  expect(group.members.flatMap(({ crashes }) => crashes)).toEqual([])
})
