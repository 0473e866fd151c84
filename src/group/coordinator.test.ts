import { expect, jest, test } from '@jest/globals'
import type { Cluster } from '../cluster/cluster'
import type { Broker } from '../cluster/requests'
import { Coordinator } from './coordinator'

const { createErrorFromCode } = require('kafkajs/src/protocol/error')

test('after the first join only heartbeats renew the session: a JoinGroup or SyncGroup response may be read late', async () => {
  let now = 1_800_000_000_000
  jest.spyOn(Date, 'now').mockImplementation(() => now)
  const answer = async () => ({ memberId: 'a', generationId: 1, members: [] })
  const coordinator = new Coordinator({} as Cluster, 'g')
  coordinator.send = use => use({ joinGroup: answer, syncGroup: answer, heartbeat: answer } as unknown as Broker)
  const join = () => coordinator.joinGroup({ groupId: 'g', sessionTimeout: 6000, rebalanceTimeout: 6000 }, [])
  await join()
  now += 10_000
  await join()
  await coordinator.syncGroup([])
  expect(coordinator.silenceMs).toBe(10_000)
  await coordinator.heartbeat()
  expect(coordinator.silenceMs).toBeLessThan(10_000)
})

test('a JoinGroup response that arrives while the member leaves does not bring its old id back', async () => {
  let left = () => {}
  const broker = {
    joinGroup: async () => ({ memberId: 'a', generationId: 1, members: [] }),
    leaveGroup: () => new Promise<void>(resolve => (left = resolve)),
  }
  const coordinator = new Coordinator({} as Cluster, 'g')
  coordinator.send = use => use(broker as unknown as Broker)
  const join = () => coordinator.joinGroup({ groupId: 'g', sessionTimeout: 6000, rebalanceTimeout: 6000 }, [])
  await join()
  const leaving = coordinator.leaveGroup()
  await join()
  left()
  await leaving
  expect(coordinator.memberId).toBe('')
})

test('a transient error is retried with a growing back-off, and any other is thrown', async () => {
  const coordinator = new Coordinator({} as Cluster, 'g')
  coordinator.open(null)
  const sleep = jest.spyOn(coordinator, 'sleep').mockResolvedValue()
  jest.spyOn(Math, 'random').mockReturnValue(0.5)
  const codes = [14, 15, 16, 30]
  coordinator.send = () => Promise.reject(createErrorFromCode(codes.shift()))
  await expect(coordinator.sendWithRetries(async () => {})).rejects.toMatchObject({ code: 30 })
  expect(sleep.mock.calls).toEqual([[50], [100], [200]])
})
