import { expect, test } from '@jest/globals'
import { sharedAdmin, sharedKafka } from '../../test/support/shared-kafka'
import { createTopics } from '../../test/support/topics'
import { allWork, checkWith } from '../check/command'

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

test('check works with a topic of 2,000 partitions', async () => {
  await createTopics(sharedAdmin, { 'checked-wide': 2000 })
  expect(await checkWith('', sharedKafka, '--topic', 'checked-wide')).toMatchObject({ status: 0, verdicts: allWork })
  await sharedAdmin.deleteTopics({ topics: ['checked-wide'] })
})
