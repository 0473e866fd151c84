// What a random service is: a choice from each row of one table, drawn from a seed.
import { createRandom, mix } from '../../runtime/random'

const moves = ['join', 'deploy', 'leave', 'kill'] as const
const atBrokers = ['election', 'reassign', 'broker restart', 'broker crash', 'throttle', 'brief throttle'] as const
const events = ['none', ...moves, ...atBrokers, 'grow', 'replay', 'coordinator', 'cut', 'freeze'] as const

/** The first value of each row is its default, towards which a finding shrinks. pod.ts and handler.ts act them out. */
// biome-ignore format: one table
export const choices = {
  /** 'plain' is `stickyAssignor()` on kafkajs' loop. The others run the package's. */
  assigner: ['cooperative', 'plain', 'sticky', 'range', 'roundrobin'],
  handsOver: [false, true],
  /** Its traffic lasts long enough for that. A build without the option plays without it. */
  measuresWeights: [false, true],
  /** The longest that a partition callback takes. The seed chooses which ones there are. */
  callbackMs: [0, 20, 1500],
  /** Whether the service keeps its state in those callbacks: it seeks, or writes and commits. */
  usesCallbacks: [false, true],
  /** What its listeners of REBALANCING and GROUP_JOIN do. Each blocks the process for a moment too. */
  listens: ['no', 'logs', 'awaits', 'commits', 'pauses', 'commits and pauses', 'resumes', 'looks up'],
  sessionTimeout: [30_000, 10_000],

  handler: ['eachMessage', 'one by one', '20 at once', 'all at once', 'pool'],
  resolves: ['automatically', 'each step', 'only by hand', 'at the end', 'first few', 'whole twenties'],
  heartbeats: ['if needed', 'each step'],
  defers: ['no', 'buffer', 'queue'],
  flushMs: [1000, 20_000, 60_000],
  commits: ['auto', 'each step', 'each call', 'timer', 'uncommitted', 'transaction', 'store', 'never'],
  autoCommitInterval: [null, 5000, 50],
  autoCommitThreshold: [null, 100, 5, 1],
  start: ['beginning', 'end', 'commit', 'commit or end'],
  concurrency: [1, 3, 16],

  pauses: ['never', 'rarely', 'now and then', 'rate limit', 'until due'],
  seeksBack: [false, true],
  fails: ['never', 'rarely', 'brief outage', 'outage', 'one partition'],
  failsAfterMs: [0, 1000, 8000],
  onError: ['throw', 'retry', 'pause and throw', 'pause and seek', 'seek'],
  slow: ['none', 'rarely', 'one partition'],

  maxWaitTimeInMs: [5000, 1000, 300],
  minBytes: [1, 1024, 20_000],
  maxBytesPerPartition: [1_048_576, 65_536, 4096, 300],
  maxBytes: [10_485_760, 100_000, 2000],
  maxInFlightRequests: [null, 1],

  log: ['plain', 'transactions', 'compaction', 'transactions and compaction', 'emptied batches'],
  retention: [false, true],
  readUncommitted: [false, true],

  event: events,
  secondEvent: events,

  pods: [1, 2, 3, 5, 10],
  partitions: [6, 1, 3, 12, 30],
  topics: [1, 2],
  brokers: [1, 3],
  latency: [1, 10, 50],
  workMs: [5, 0, 1, 30, 200, 1500],
  backlog: [0, 30, 300, 3000, 10_000],
  backlogIn: ['all', 'one partition'],
  perSecond: [2, 0, 0.3, 10, 30],
  traffic: ['even', 'hot partition', 'bursts'],
  recordBytes: [100, 2000],
} as const

export type Choice = keyof typeof choices
export type Spec = { -readonly [Name in Choice]: (typeof choices)[Name][number] }
/** The choices that differ from their defaults. */
export type Drawn = Partial<Spec>
export type Event = Spec['event']

const names = Object.keys(choices) as Choice[]
const defaults = Object.fromEntries(names.map(name => [name, choices[name][0]])) as Spec

/** These say how large a group and its load are, and not what the service does. Every draw varies them. */
export const sizes = names.slice(names.indexOf('pods'))

/**
 * The choices and events that meet in one part of a consumer. A draw varies most choices of one or two themes, and
 * few others. Drawn independently, six choices would hardly ever meet, and other choices would hide their effect.
 */
// biome-ignore format: one table
const themes: Record<string, { choices: Choice[]; events: readonly Event[] }> = {
  batches: {
    choices: ['handler', 'resolves', 'heartbeats', 'concurrency'],
    events: ['join', 'deploy', 'leave', 'replay'],
  },
  commits: {
    choices: ['autoCommitThreshold', 'autoCommitInterval', 'concurrency', 'latency'],
    events: ['none', 'join', 'kill', 'coordinator', 'cut'],
  },
  'own commits': {
    choices: ['commits', 'handler', 'listens', 'callbackMs', 'usesCallbacks'],
    events: ['join', 'deploy', 'kill', 'coordinator'],
  },
  starts: {
    choices: ['start', 'commits', 'defers', 'flushMs'],
    events: ['grow', 'join', 'deploy'],
  },
  memory: {
    choices: ['maxBytes', 'maxBytesPerPartition', 'recordBytes', 'concurrency', 'handler', 'resolves'],
    events: ['none'],
  },
  flow: {
    choices: ['pauses', 'seeksBack', 'slow', 'maxBytes', 'concurrency'],
    events: ['none', 'join', 'replay', ...atBrokers],
  },
  listeners: {
    choices: ['listens', 'commits', 'defers', 'pauses', 'handsOver', 'pods'],
    events: [...moves, 'coordinator', 'cut'],
  },
  polls: {
    choices: ['minBytes', 'maxWaitTimeInMs', 'maxBytesPerPartition', 'brokers', 'traffic', 'backlogIn'],
    events: ['none', ...atBrokers],
  },
  failures: {
    choices: ['fails', 'failsAfterMs', 'onError', 'handler'],
    events: ['none', 'join', 'deploy', ...atBrokers],
  },
  members: {
    choices: ['assigner', 'handsOver', 'callbackMs', 'listens', 'sessionTimeout', 'pods'],
    events: [...moves, 'grow', 'coordinator', 'cut', 'freeze'],
  },
  logs: {
    choices: ['log', 'retention', 'readUncommitted', 'start', 'maxBytesPerPartition', 'maxInFlightRequests'],
    events: ['none', 'join', 'replay'],
  },
}

/** How often a choice leaves its default. */
const chances = { inTheme: 0.7, size: 0.35, other: 0.04, backlog: 0.75, workMs: 0.7, busy: 0.3, measured: 0.06 }

export function draw(seed: number, isWanted = (_: Spec) => true): Drawn {
  const random = createRandom(mix(seed, 20))
  while (true) {
    const chosen = Array.from({ length: random.pick([1, 1, 2, 2, 3]) }, () => random.pick(Object.values(themes)))
    const chanceOf = (name: Choice) => {
      if (name === 'backlog' || name === 'workMs') return chances[name]
      if (chosen.some(theme => theme.choices.includes(name))) return chances.inTheme
      return sizes.includes(name) ? chances.size : chances.other
    }
    const varied = names.filter(name => name !== 'measuresWeights' && random.chance(chanceOf(name)))
    const drawn: Drawn = Object.fromEntries(varied.map(name => [name, random.pick<unknown>(choices[name].slice(1))]))
    // Much shows only if the handlers are still in the backlog when something happens. Most backlogs are gone by then.
    if (random.chance(chances.busy)) Object.assign(drawn, { backlog: 3000, workMs: random.pick([200, 1500]) })
    drawn.event ??= random.pick(random.pick(chosen).events)
    // What an event has left behind shows when partitions move.
    if (drawn.event !== 'none' && random.chance(0.5)) drawn.secondEvent ??= random.pick(moves)
    if (createRandom(mix(seed, 21)).chance(chances.measured)) drawn.measuresWeights = true
    const spec = specOf(drawn)
    const idlePollsPerSecond = (spec.pods * spec.brokers * 1000) / spec.maxWaitTimeInMs
    if (idlePollsPerSecond <= 30 && spec.backlog + spec.perSecond > 0 && isWanted(spec)) return drawnOf(spec)
  }
}

/** Returns a correct service: choices that would be a bug together, or have no effect, give way to each other. */
export function specOf(drawn: Drawn): Spec {
  const s = { ...defaults, ...drawn }
  const reset = (...some: Choice[]) => Object.assign(s, Object.fromEntries(some.map(name => [name, defaults[name]])))
  const defers = s.defers !== 'no'
  if (s.assigner === 'plain') reset('callbackMs', 'usesCallbacks')
  if (s.assigner !== 'cooperative' || !has(s, 'deploy')) reset('handsOver')
  if (s.assigner !== 'cooperative') reset('measuresWeights')
  if (s.handler === 'eachMessage') reset('resolves', 'heartbeats')
  if (s.defers !== 'buffer') reset('flushMs')
  if (defers) reset('onError', 'seeksBack')
  if (defers && s.pauses !== 'now and then') reset('pauses')
  if (s.fails === 'never') reset('failsAfterMs', 'onError')
  if (s.commits === 'auto' && defers) s.commits = 'each call'
  if (s.commits === 'uncommitted' && (defers || s.handler === 'eachMessage')) s.commits = 'each call'
  if (s.commits !== 'auto') reset('autoCommitInterval', 'autoCommitThreshold')
  if (s.listens.startsWith('commits') && !commitsByHand(s)) s.listens = s.listens === 'commits' ? 'awaits' : 'pauses'
  if (s.handler === 'pool') {
    // A pool cannot say which of its records are done, so it has to finish them all.
    if (s.commits !== 'auto') s.handler = 'all at once'
    else reset('onError', 'seeksBack', 'pauses', ...(s.resolves === 'each step' ? [] : ['resolves' as const]))
  }
  if (s.resolves === 'whole twenties') {
    // Twenty records have to fit into a Fetch.
    reset('log')
    if (s.maxBytes < 100_000) s.maxBytes = 100_000
    if (s.maxBytesPerPartition < 65_536) s.maxBytesPerPartition = 65_536
  }
  if (s.backlog === 0) reset('backlogIn', 'retention')
  return s
}

export const drawnOf = (spec: Spec): Drawn =>
  Object.fromEntries(names.filter(name => spec[name] !== defaults[name]).map(name => [name, spec[name]]))

export const without = (drawn: Drawn, some: readonly string[]): Drawn =>
  drawnOf(specOf(Object.fromEntries(Object.entries(drawn).filter(([name]) => !some.includes(name)))))

export const has = (spec: Spec, ...some: Event[]) => some.includes(spec.event) || some.includes(spec.secondEvent)
export const hasOnly = (spec: Spec, ...some: Event[]) =>
  [spec.event, spec.secondEvent].every(event => event === 'none' || some.includes(event))
export const commitsByHand = ({ commits }: Spec) => ['each step', 'each call', 'timer'].includes(commits)
export const readsFromBeginning = ({ start }: Spec) => start === 'beginning' || start === 'commit'

/** Reads the argument of `--service`. @throws if it has a name or a value that the table lacks */
export function parseService(json: string): Drawn {
  const drawn: Drawn = JSON.parse(json)
  for (const [name, value] of Object.entries(drawn)) {
    if (!Object.hasOwn(choices, name)) throw new Error(`a service has no choice "${name}", but ${names.join(', ')}`)
    const values: readonly unknown[] = choices[name as Choice]
    const isFigure = typeof value === 'number' && value >= 0 && values.some(each => typeof each === 'number')
    if (!isFigure && !values.includes(value))
      throw new Error(`"${name}" cannot be ${JSON.stringify(value)}, but ${JSON.stringify(values)}`)
  }
  return drawn
}
