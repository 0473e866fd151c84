import { expect, test } from '@jest/globals'
import { startGroup } from '../../test/support/shared-kafka'
import { say } from '../../test/support/wait'

test.each(['sticky', 'cooperative-sticky'] as const)(
  '%s: 100 rebalances leak no sockets, timers or listeners',
  async name => {
    const group = await startGroup({ topics: { [`leaks-${name}`]: 12 }, assigner: name })
    const members = await group.add('stays', 'restarts')
    await group.settled()
    async function resourcesAfter(restarts: number) {
      for (let i = 0; i < restarts; i++) {
        await members[1]!.stop()
        await group.settled()
        members[1]!.run()
        await group.settled()
      }
      return Promise.all(members.map(member => member.call('resources')))
    }
    const warmedUp = await resourcesAfter(5)
    for (const [i, after] of (await resourcesAfter(50)).entries()) {
      const before = warmedUp[i]!
      say(`${members[i]!.name}: ${JSON.stringify(before)} → ${JSON.stringify(after)}`)
      // The limits allow a margin, because connections open on demand and close when idle. A leak of one socket or
      // timer for each of the 50 restarts would exceed the margin.
      expect(after.sockets).toBeLessThan(before.sockets + 10)
      expect(after.timers).toBeLessThan(before.timers + 20)
      expect(after.heapMb).toBeLessThan(before.heapMb + 10)
      expect(members[i]!.warnings).toEqual([])
    }
    await group.everyRecordOnce()
  },
)
