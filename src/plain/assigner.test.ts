import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, test } from '@jest/globals'
import { fakeGroup, groupMember, joined, kafkaError, metadata, synced, t } from '../loop/group/testing/fake-group'
import { pass } from '../loop/group/testing/fake-timers'
import type { RebalanceReport } from '../report/rebalance-report'
import { unguarded } from '../support/background'
import { PlainAssigner } from './assigner'

/** The member `a` under kafkajs' own loop. `roundLedBy()` sends the requests of a round, and returns its report. */
function start() {
  const reports: RebalanceReport[] = []
  const { reporter, broker } = fakeGroup({ onRebalance: report => reports.push(report) })
  broker.syncGroup.mockResolvedValue(synced(t(0)))
  const cluster = { brokerPool: { metadata: metadata({ t: 4 }) }, connectionPoolBuilder: { build() {} } }
  const assigner = new PlainAssigner({
    cluster: cluster as never,
    life: {} as never,
    reporter,
    inBackground: unguarded,
    readable: topics => topics,
  })
  assigner.configure(['cooperative-sticky'], {})
  const coordinator = assigner.observe(broker as never)
  let generationId = 1
  const join = () => {
    const groupProtocols = [assigner.protocol('cooperative-sticky', ['t'])]
    return coordinator.joinGroup({ groupProtocols, memberId: 'a', sessionTimeout: 1000 } as never)
  }
  const heartbeat = () => coordinator.heartbeat({ groupGenerationId: generationId } as never)
  async function roundLedBy(leaderId: string, isNew = true) {
    if (isNew) {
      broker.heartbeat.mockRejectedValueOnce(kafkaError('REBALANCE_IN_PROGRESS'))
      await heartbeat().catch(() => generationId++)
    }
    broker.joinGroup.mockResolvedValue({ ...joined, leaderId, generationId })
    await join()
    if (leaderId === 'a') await assigner.assign([groupMember('a')])
    await coordinator.syncGroup({ memberId: 'a', generationId } as never)
    return reports.at(-1)
  }
  return { cluster, broker, assigner, coordinator, reports, join, heartbeat, roundLedBy }
}

test('a plan whose SyncGroup failed is not reported with the next round', async () => {
  const { broker, reports, roundLedBy } = start()
  broker.syncGroup.mockRejectedValueOnce(kafkaError('REBALANCE_IN_PROGRESS'))
  await expect(roundLedBy('a')).rejects.toMatchObject({ type: 'REBALANCE_IN_PROGRESS' })
  await roundLedBy('b')
  expect(reports).toMatchObject([{ role: 'follower', plan: null, finished: null }])
})

test('a join that nobody has asked for sends no JoinGroup, and is not reported', async () => {
  const { broker, assigner, reports, roundLedBy } = start()
  await roundLedBy('b')
  await roundLedBy('b', false)
  expect([reports.length, broker.joinGroup.mock.calls.length]).toEqual([1, 1])
  expect(assigner.status()).toMatchObject({ state: 'consuming', partitions: 1 })
})

test('such a join is sent if the group has moved on', async () => {
  const { broker, roundLedBy } = start()
  await roundLedBy('b')
  broker.syncGroup.mockRejectedValueOnce(kafkaError('REBALANCE_IN_PROGRESS'))
  await roundLedBy('b', false)
  expect(broker.joinGroup).toHaveBeenCalledTimes(2)
})

test('after a join that has not reached the coordinator, an accepted heartbeat ends the state `joining`', async () => {
  const { broker, assigner, join, heartbeat, roundLedBy } = start()
  await roundLedBy('b')
  broker.syncGroup.mockRejectedValueOnce(new Error('Connection error'))
  await expect(join()).rejects.toThrow('Connection error')
  expect(assigner.status()).toMatchObject({ state: 'joining', partitions: 0 })
  await pass(1).then(heartbeat)
  expect(assigner.status()).toMatchObject({ state: 'consuming', partitions: 1 })
})

test('a new leader reports that the former one has left, but not after a restart', async () => {
  const { broker, coordinator, roundLedBy } = start()
  await roundLedBy('b')
  expect(await roundLedBy('a')).toMatchObject({ reason: 'the group is rebalancing', finished: { left: ['b'] } })
  await roundLedBy('c')
  await coordinator.leaveGroup({} as never)
  expect(broker.leaveGroup).toHaveBeenCalledTimes(1)
  expect(await roundLedBy('a')).toMatchObject({ reason: 'first join', finished: { left: [] } })
})

test.each(['a', 'b'])('keeps no metadata that kafkajs has replaced, if %s leads', async leaderId => {
  const { cluster, assigner, roundLedBy } = start()
  await roundLedBy(leaderId)
  const old = new WeakRef(cluster.brokerPool.metadata)
  cluster.brokerPool.metadata = metadata({ t: 4 })
  await setImmediate()
  setFlagsFromString('--expose-gc')
  runInNewContext('gc')()
  expect([old.deref(), assigner.status().state]).toEqual([undefined, 'consuming'])
})
