/** The presets are the built-in scenarios of the page's menu, chosen to show how the strategies differ. */

import {
  type Action,
  type Consumer,
  deployOf,
  podId,
  type Scenario,
  type Topic,
} from '../../src/tools/scenario/scenario'

interface Preset extends Scenario {
  /** The preset's name in the URL. */
  readonly key: string
  readonly title: string
  readonly about: string
  /** The step that the page opens on. By default the last. */
  readonly opensAt?: number
}

const topicsOf = (counts: Record<string, number>): Topic[] =>
  Object.entries(counts).map(([topic, partitions]) => ({ topic, partitions }))
const named = (ids: string): Consumer[] => ids.split(' ').map(id => ({ id }))
const all = (verb: 'join' | 'leave' | 'crash', ids: string): Action[] =>
  named(ids).map(consumer => ({ do: verb, consumer }))

const pods = Array.from({ length: 8 }, (_, i) => ({ id: podId(i, 1) }))
const deployed = { topics: topicsOf({ orders: 72 }), consumers: pods }
const fewPods = pods.slice(0, 4)
const fleet = named('pod-8 pod-2 pod-3 pod-7 pod-1 pod-4')
const fewer = ['t1', 't3', 't5']

/** What the page opens with. */
export const firstExample: Preset = {
  key: 'small-deploy',
  title: 'A deploy of 4 pods over 24 partitions',
  about:
    'Kubernetes replaces four pods. At each start and stop, kafkajs stops all 24 partitions and moves most of them. With this package’s hand-over, each partition moves once, to a pod that has warmed up, and the others keep running.',
  start: { topics: topicsOf({ orders: 24 }), consumers: fewPods },
  steps: deployOf(fewPods),
  opensAt: 3,
}

export const presets: readonly Preset[] = [
  firstExample,
  {
    key: 'deploy',
    title: 'A deploy of 8 pods over 72 partitions',
    about:
      'Kubernetes replaces eight pods in waves. Every partition needs a new owner, so 72 moves are the least possible. With a hand-over, each partition moves once, to a pod that has warmed up. The other totals depend on the order of starts and stops.',
    start: deployed,
    steps: deployOf(pods),
    opensAt: 3,
  },
  {
    key: 'deploy-surge',
    title: 'The same deploy, new pod first',
    about: 'With maxSurge: 1 and maxUnavailable: 0, each new pod starts before an old one stops.',
    start: deployed,
    steps: deployOf(pods, 1, 0),
    opensAt: 1,
  },
  {
    key: 'deploy-no-surge',
    title: 'The same deploy, old pod first',
    about: 'With maxSurge: 0 and maxUnavailable: 1, each old pod is told to stop before a new one starts.',
    start: deployed,
    steps: deployOf(pods, 0, 1),
    opensAt: 1,
  },
  {
    key: 'one-crashes',
    title: 'One of three crashes',
    about:
      'When a consumer crashes, kafkajs also moves partitions between the others. sticky moves only those of the crashed one.',
    start: { topics: topicsOf({ orders: 6, payments: 6 }), consumers: named('api-1 api-2 api-3') },
    steps: [all('crash', 'api-3')],
  },
  {
    key: 'fleet',
    title: '3 × 24 partitions, 6 → 8 → 4 consumers',
    about: 'A service scales out for the day and in for the night.',
    start: { topics: topicsOf({ clicks: 24, orders: 24, views: 24 }), consumers: fleet },
    steps: [all('join', 'pod-6 pod-5'), all('leave', 'pod-2 pod-7 pod-1 pod-6')],
  },
  {
    key: 'there-and-back',
    title: '12 partitions, 3 → 2 → 3 consumers',
    about: 'A consumer leaves and returns. Balance comes before stickiness, so the group ends at 4/4/4 again.',
    start: { topics: topicsOf({ orders: 12 }), consumers: named('c1 c2 c3') },
    steps: [all('leave', 'c3'), all('join', 'c3')],
  },
  {
    key: 'worked-trace',
    title: 'A worked example: W crashes, Z joins',
    about:
      'W owned partitions 0–2, X 3–6 and Y 7–8. With sticky, X gives up its highest partition, and each free partition goes to the consumer with the fewest. Four partitions move.',
    start: {
      topics: topicsOf({ t: 9 }),
      consumers: [
        { id: 'W', owned: ['t-0', 't-1', 't-2'] },
        { id: 'X', owned: ['t-3', 't-4', 't-5', 't-6'] },
        { id: 'Y', owned: ['t-7', 't-8'] },
      ],
    },
    steps: [[...all('crash', 'W'), ...all('join', 'Z')]],
  },
  {
    key: 'idle',
    title: 'Ten consumers for nine partitions',
    about: 'range assigns each of the three topics separately, and leaves seven consumers idle.',
    start: { topics: topicsOf({ t3a: 3, t3b: 3, t3c: 3 }), consumers: named('c1') },
    steps: [all('join', 'c2 c3 c4 c5 c6 c7 c8 c9 c10')],
  },
  {
    key: 'own-topics',
    title: 'Different subscriptions',
    about:
      'Two of four consumers subscribe to only three of five topics. kafkajs gives them partitions of the other two, which nobody then reads. sticky gives 2/2/2/2.',
    start: {
      topics: topicsOf({ t1: 2, t2: 1, t3: 2, t4: 1, t5: 2 }),
      consumers: [{ id: 'c1' }, { id: 'c2', topics: fewer }, { id: 'c3', topics: fewer }],
    },
    steps: [all('join', 'c4')],
  },
  {
    key: 'racks',
    title: 'Three racks',
    about:
      'Consumers get partitions with a replica in their rack, if balance allows (KIP-881). kafkajs and range ignore racks, and range does well here only by luck.',
    start: {
      topics: [{ topic: 'orders', partitions: 9, racks: ['r1', 'r2', 'r3'] }],
      consumers: ['r2', 'r3', 'r1'].map((rackId, i) => ({ id: `c${i + 1}`, rackId })),
    },
    steps: [[{ do: 'join', consumer: { id: 'c4', rackId: 'r1' } }], all('crash', 'c2')],
  },
]
