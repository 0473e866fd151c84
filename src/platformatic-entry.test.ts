import { expect, test } from '@jest/globals'
import type { GroupPartitionsAssigner } from '@platformatic/kafka' with { 'resolution-mode': 'import' }
import type { Plan } from './planner/types'
import { cooperativeStickyAssigner } from './platformatic-entry'

/** Topics and owned partitions of each member, by member id. */
type Members = Record<
  string,
  { topics: string[]; owned?: Record<string, number[]>; generation?: number; rack?: string }
>

// The type comes from @platformatic/kafka, so the compiler checks our assigner and this test's arguments against that library.
const assigner: GroupPartitionsAssigner = cooperativeStickyAssigner()

/** Calls the assigner as a group leader does. Each rack has one broker, and partitions are placed on the brokers round robin. */
function assign(members: Members, topics: Record<string, number>, racks = ['r0'], assigner_ = assigner) {
  const brokers = new Map(racks.map((rack, id) => [id, { host: 'kafka', port: 9092, rack }]))
  const partition = (id: number) => ({ leader: id, leaderEpoch: 0, replicas: [id], isr: [id], offlineReplicas: [] })
  const assignments = assigner_(
    Object.keys(members)[0]!,
    new Map(
      Object.entries(members).map(([memberId, { topics, owned = {}, generation = -1, rack = null }]) => {
        const ownedPartitions = Object.entries(owned).map(([topic, partitions]) => ({ topic, partitions }))
        return [memberId, { memberId, version: 3, topics, ownedPartitions, generationId: generation, rackId: rack }]
      }),
    ),
    new Set(Object.values(members)[0]!.topics),
    {
      id: 'cluster',
      controllerId: 0,
      lastUpdate: 0,
      brokers,
      topics: new Map(
        Object.entries(topics).map(([topic, partitionsCount]) => [
          topic,
          {
            id: topic,
            lastUpdate: 0,
            partitionsCount,
            partitions: Array.from({ length: partitionsCount }, (_, id) => partition(id % racks.length)),
          },
        ]),
      ),
    },
  )
  return Object.fromEntries(
    assignments.map(({ memberId, assignments }) => [
      memberId,
      Object.fromEntries([...assignments].map(([topic, each]) => [topic, each.partitions])),
    ]),
  )
}

test('a topic that the leader does not subscribe to is assigned', () => {
  expect(assign({ leader: { topics: ['x'] }, other: { topics: ['y'] } }, { x: 2, y: 2 })).toEqual({
    leader: { x: [0, 1] },
    other: { y: [0, 1] },
  })
})

test('partitions that another member holds are withheld in the first round', () => {
  const held = { topics: ['t'], owned: { t: [0, 1, 2, 3] }, generation: 4 }
  expect(assign({ a: held, b: { topics: ['t'] } }, { t: 4 })).toEqual({ a: { t: [0, 1] }, b: {} })
})

test('the claim of the newer generation wins', () => {
  const claim = (generation: number) => ({ topics: ['t'], owned: { t: [0] }, generation })
  expect(assign({ a: claim(4), b: claim(5) }, { t: 1 })).toEqual({ a: {}, b: { t: [0] } })
})

test('partitions go to members in the racks of their replicas', () => {
  const members: Members = { a: { topics: ['t'], rack: 'r1' }, b: { topics: ['t'], rack: 'r0' } }
  expect(assign(members, { t: 4 }, ['r0', 'r1'])).toEqual({ a: { t: [1, 3] }, b: { t: [0, 2] } })
})

test('onPlan is called after the assigner has returned', async () => {
  const plans: Plan[] = []
  const observed = cooperativeStickyAssigner(plan => plans.push(plan))
  assign({ a: { topics: ['t'] } }, { t: 3 }, ['r0'], observed)
  expect(plans).toEqual([])
  await Promise.resolve()
  expect(plans.map(({ report }) => report.moved)).toEqual([3])
})
