/** The presets are the built-in scenarios of the page's menu, chosen to show how the strategies differ. */

import { readScenario } from '../../src/tools/scenario/json'

/**
 * The member ids before and after the rolling deploy. Assignments depend on the order of the ids, so these start with random
 * characters, as in a real group. presets.test.ts checks that they cause about as many moves as other random ids do.
 */
const oldIds = ['088-v1', '110-v1', 'cd3-v1', 'f62-v1']
const newIds = ['b3f-v2', '93f-v2', 'a83-v2', '9c9-v2']

/** Scenarios in the format of docs/compare.md. `key` goes into the URL. The page opens at `initialStep`, or at the last step. */
export const presets = [
  {
    key: 'deploy',
    title: 'A rolling deploy of four',
    about:
      'Four consumers are replaced one by one. An eager group stops completely eight times; a cooperative group pauses only the partitions that move.',
    topics: { orders: 20 },
    consumers: oldIds,
    steps: oldIds.flatMap((id, i) => [{ join: newIds[i] }, { leave: id }]),
  },
  {
    key: 'one-crashes',
    title: 'One of three crashes',
    about:
      'When a consumer crashes, roundrobin reassigns everything. sticky moves only the partitions of that consumer.',
    topics: { orders: 6, payments: 6 },
    consumers: ['api-1', 'api-2', 'api-3'],
    steps: [{ crash: 'api-3' }, { restart: 'api-3' }],
    initialStep: 1,
  },
  {
    key: 'fleet',
    title: '3 × 24 partitions, 6 → 8 → 4 consumers',
    about: 'A service scales out for the day and in for the night. Each move can mean a cache to rebuild.',
    topics: { clicks: 24, orders: 24, views: 24 },
    consumers: ['pod-8', 'pod-2', 'pod-3', 'pod-7', 'pod-1', 'pod-4'],
    steps: [{ join: ['pod-6', 'pod-5'] }, { leave: ['pod-2', 'pod-7', 'pod-1', 'pod-6'] }],
  },
  {
    key: 'there-and-back',
    title: '12 partitions, 3 → 2 → 3 consumers',
    about: 'A consumer leaves and returns. Balance comes before stickiness, so the group ends at 4/4/4 again.',
    topics: { orders: 12 },
    consumers: 3,
    steps: [{ leave: 'c3' }, { join: 'c3' }],
  },
  {
    key: 'worked-trace',
    title: 'A worked example: W crashes, Z joins',
    about:
      'W owned partitions 0–2, X 3–6 and Y 7–8. With sticky, X gives up its highest partition, and each free partition goes to the consumer with the fewest. Four partitions move.',
    topics: { t: 9 },
    consumers: ['W', 'X', 'Y'],
    owned: { W: { t: [0, 1, 2] }, X: { t: [3, 4, 5, 6] }, Y: { t: [7, 8] } },
    steps: [{ crash: 'W', join: 'Z' }],
  },
  {
    key: 'idle',
    title: 'Ten consumers for nine partitions',
    about: 'range assigns each of the three topics separately, and leaves seven consumers idle.',
    topics: { t3a: 3, t3b: 3, t3c: 3 },
    consumers: 1,
    steps: [{ join: Array.from({ length: 9 }, (_, i) => `c${i + 2}`) }],
  },
  {
    key: 'own-topics',
    title: 'Different subscriptions',
    about: 'Two of four consumers subscribe to only three of five topics. roundrobin gives 3/3/2/0, sticky 2/2/2/2.',
    topics: { t1: 2, t2: 1, t3: 2, t4: 1, t5: 2 },
    consumers: ['c1', { id: 'c2', topics: ['t1', 't3', 't5'] }, { id: 'c3', topics: ['t1', 't3', 't5'] }, 'c4'],
    steps: [{ crash: 'c1' }, { restart: 'c1' }],
  },
  {
    key: 'racks',
    title: 'Three racks',
    about:
      'Consumers get partitions with a replica in their rack, if balance allows (KIP-881). roundrobin ignores racks.',
    topics: { orders: { partitions: 9, racks: ['r1', 'r2', 'r3'], replicas: 1 } },
    consumers: ['r2', 'r3', 'r1'].map((rack, i) => ({ id: `c${i + 1}`, rack })),
    steps: [{ join: { id: 'c4', rack: 'r1' } }, { crash: 'c2' }, { restart: 'c2' }],
  },
].map(({ key, title, about, initialStep, ...json }) => ({ key, title, about, initialStep, ...readScenario(json) }))
