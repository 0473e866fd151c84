/** Tests `lab --group` on three brokers, while the group's coordinator fails and another takes over. */

import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import { askUntil, stableMembers } from '../../../test/support/broker-view'
import { clusterOptions, coordinatorOf, inSync } from '../../../test/support/chaos/cluster'
import { type RunningKafka, startKafka } from '../../../test/support/kafka'
import { startGroup } from '../../../test/support/shared-kafka'
import { page } from '../../suite/lab/browser'
import { totalMoved, untilLogged, untilShown, watch } from '../../suite/lab/watch'

describe('a failover (needs Chromium)', () => {
  let kafka: RunningKafka
  beforeAll(async () => {
    kafka = await startKafka(clusterOptions())
  })
  afterAll(() => kafka?.remove())

  test.each([
    ['kill', 'start'],
    ['pause', 'resume'],
  ] as const)(
    'after a %s of the coordinator, the page follows the group, and invents no change',
    async (fail, mend) => {
      const topic = `failover-${fail}`
      const consumer = { sessionTimeout: 120_000, rebalanceTimeout: 120_000 }
      const group = await startGroup({ topics: { [topic]: 6 }, traffic: 0, consumer }, kafka)
      await group.add('a', 'b')
      const { owners } = await group.settled()
      await inSync(kafka, topic)
      await watch(group)
      await untilShown(group, owners)
      const problems = await page.evaluateHandle(() => {
        const texts = new Set<string>()
        const read = () => texts.add(document.querySelector('[role=status]')?.textContent ?? '')
        new MutationObserver(read).observe(document.body, { subtree: true, childList: true, characterData: true })
        return texts
      })

      const coordinator = await coordinatorOf(kafka)
      await coordinator[fail]()
      const brokers = kafka.brokers.filter(address => address !== coordinator.address)
      await askUntil({ brokers }, 'that another coordinator has the group', admin =>
        stableMembers(admin, group.groupId, 2),
      )
      await group.addWith('c', { brokers })
      await untilLogged('c joined: 2 of 6 partitions moved')

      await coordinator[mend]()
      await inSync(kafka, topic)
      await untilShown(group, (await group.settled()).owners)
      expect([await totalMoved(), await page.getByRole('log').locator('p').count()]).toEqual([2, 1])
      // A quick failover shows no problem at all.
      const said = await problems.evaluate(texts => [...texts].filter(Boolean))
      expect(said.filter(text => !text.startsWith('This is the last known picture'))).toEqual([])
      expect(await page.getByRole('status').count()).toBe(0)
    },
  )
})
