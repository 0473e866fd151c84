/** The groups on which `npm run bench:planner` times the planners. Most start balanced, and then members leave or join. */
import { rng } from '../../test/simulation/runtime/random'
import { initialAssignment } from './initial-assignment'

interface Shape {
  /** The partition count of each topic. */
  sizes: number[]
  /** The number of members before the change. */
  members: number
  leave?: number
  join?: number
  /** So many of the first members are never chosen to leave. */
  spared?: number
  /** Each member subscribes to this fraction of the topics, chosen at random. */
  share?: number
  /** The topic indexes of member number i, or false for all topics. Joining members continue the numbering. */
  topicsOf?(i: number): number[] | false
  /** No member owns a partition yet. */
  isNew?: boolean
  /** So many members hand over, and those that join have a new version. The other planners ignore both. */
  handOver?: number
}

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i)
const group = (topics: number, partitions: number, members: number) => ({
  sizes: Array<number>(topics).fill(partitions),
  members,
})
const replaced = { leave: 1, join: 1 }

const firstOnOneTopic: Shape = { ...group(100, 200, 101), ...replaced, spared: 1, topicsOf: i => i === 0 && [0] }
const halves = { ...group(100, 500, 500), share: 1 / 2 }

export const cases: Record<string, [about: string, Shape]> = {
  '72x8-join': ['72 partitions × 8 members, one joins', { ...group(1, 72, 8), join: 1 }],
  '72x8-leave': ['72 partitions × 8 members, one leaves', { ...group(1, 72, 8), leave: 1 }],
  '3000x450': ['30 topics × 100, 450 members, one leaves, one joins', { ...group(30, 100, 450), ...replaced }],
  deploy: [
    '3,000 partitions × 200 members, 50 hand over, 100 join',
    { ...group(1, 3000, 200), join: 100, handOver: 50 },
  ],
  U1: ['100 × 200, 100 members, one leaves, one joins', { ...group(100, 200, 100), ...replaced }],
  'U2-join': ['500 × 2,000, 2,000 members, one joins', { ...group(500, 2000, 2000), join: 1 }],
  'U2-new': ['500 × 2,000, 2,000 members, all new', { ...group(500, 2000, 2000), isNew: true }],
  H1: ['U1 and one member on one topic only', firstOnOneTopic],
  H1b: ['H1 with that topic of 20 partitions', { ...firstOnOneTopic, sizes: firstOnOneTopic.sizes.with(0, 20) }],
  H2: [
    "two disjoint halves of U1's topics, 125 and 375 members",
    { ...group(100, 200, 500), ...replaced, topicsOf: i => (i % 4 === 0 && i < 500 ? range(0, 50) : range(50, 100)) },
  ],
  H3: ['50 × 20, 50 members, each on a random half', { ...group(50, 20, 50), ...replaced, share: 1 / 2 }],
  H4: ['200 × 30, 200 members, each on a random tenth', { ...group(200, 30, 200), ...replaced, share: 1 / 10 }],
  S1: [
    'one owner of 100 × 200, 99 join, one of them on one topic only',
    { ...group(100, 200, 1), join: 99, topicsOf: i => i === 1 && [0] },
  ],
  'J62-leave': ['100 × 500, 500 members on random halves, one leaves', { ...halves, leave: 1 }],
  'J62-join': ['100 × 500, 500 members on random halves, one joins', { ...halves, join: 1 }],
  'J62-new': ['100 × 500, 500 members on random halves, all new', { ...halves, isNew: true }],
}

/** Generates the `topics` and `members` of a case. `name` seeds the random choices, so a case always gives the same group. */
export function buildGroup(name: string) {
  const [, { sizes, members: count, share, topicsOf, leave, spared = 0, join = 0, isNew, handOver }] = cases[name]!
  const { shuffled, hex } = seededRandom(name)
  const all = [...sizes.keys()]
  const names = all.map(i => `topic-${String(i).padStart(String(all.at(-1)).length, '0')}`)
  const subscribe = (i: number) => (share ? shuffled(all).slice(0, all.length * share) : topicsOf?.(i) || all)
  const member = (topics: number[], owned: [number, number[]][]) => ({
    memberId: `app-${[8, 4, 4, 12].map(hex).join('-')}`,
    topics: topics.map(topic => names[topic]!).sort(),
    owned: Object.fromEntries(owned.map(([topic, partitions]) => [names[topic]!, partitions])),
    generation: owned.length > 0 ? 7 : null,
  })

  const subscriptions = range(0, count).map(i => subscribe(i).sort((a, b) => a - b))
  const owned = isNew ? [] : initialAssignment(sizes, subscriptions)
  let members = subscriptions.map((topics, i) => member(topics, owned[i] ?? []))
  if (leave) members = [...members.slice(0, spared), ...shuffled(members.slice(spared)).slice(leave)]
  for (const i of range(count, count + join)) members.push(member(subscribe(i), []))
  if (handOver)
    members = members.map((each, i) => {
      const waiting = i >= count
      return { ...each, version: waiting ? '2' : '1', waiting, leaving: i < handOver, warmsUp: true }
    })
  // The members are shuffled, because a real JoinGroup response lists them in no particular order either.
  return { topics: Object.fromEntries(all.map(i => [names[i]!, sizes[i]!])), members: shuffled(members) }
}

export type Group = ReturnType<typeof buildGroup>

function seededRandom(name: string) {
  const next = rng([...name].reduce((seed, letter) => seed * 31 + letter.charCodeAt(0), 7))
  const below = (n: number) => Math.floor(next() * n)
  function shuffled<T>([...list]: T[]) {
    for (let i = list.length - 1; i > 0; i--) {
      const j = below(i + 1)
      ;[list[i], list[j]] = [list[j]!, list[i]!]
    }
    return list
  }
  return { shuffled, hex: (digits: number) => Array.from({ length: digits }, () => below(16).toString(16)).join('') }
}
