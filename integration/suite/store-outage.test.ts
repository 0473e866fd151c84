/** The store from which `onPartitionsAssigned` loads is away just when partitions move. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { startGroup } from '../../test/support/shared-kafka'
import { until } from '../../test/support/wait'
import { temporaryDirectory } from '../../test/support/watchdog'

test('no member crashes while the store is away', async () => {
  const store = join(temporaryDirectory('store'), 'state')
  writeFileSync(store, '')
  const group = await startGroup({ topics: { 'store-outage': 3 }, store })
  const [leaving, ...others] = await group.add('a', 'b', 'c')
  await group.settled()

  rmSync(store)
  await leaving!.terminate()
  await until('that a member has failed to load three times', () =>
    others.some(({ logs }) => logs.filter(({ fields }) => fields.event === 'callback-failed').length >= 3),
  )
  writeFileSync(store, '')

  expect(await group.settled()).toMatchObject({ moved: 1 })
  await group.everyRecordOnce()
  expect(others.flatMap(({ crashes }) => crashes)).toEqual([])
})
