// Generates a random scenario from a seed: its settings, and a list of timed steps such as starting a member or killing
// a broker. The scenario is plain data, so that `--shrink` can remove steps from a scenario that fails.
import { chooseStartMs } from '../../../../src/loop/records/positions/starts'
import type { Assigner } from '../../driver/service'
import { createRandom, mix, type Random } from '../../runtime/random'
import type { Config, PodSpec, Start } from './config'
import { type Drawn, draw, mixed, settings, someLoss } from './draw'
import type { Scenario } from './scenario'
import type { Step } from './steps'

/** What a kind of scenario can have. Each is a flag of simulate.ts, which test/simulation/README.md describes. */
export const features = [
  'statics',
  'deploy',
  'units',
  'crashes',
  'seeks',
  'truncations',
  'keep-kafkajs-loop',
  'lockout',
  'starts',
  'weights',
] as const

export interface RandomOptions extends Partial<Record<(typeof features)[number], boolean | undefined>> {
  assigner: Config['assigner']
  faults: 'all' | 'joins'
  /** The duration. */
  ms?: number | undefined
}

const membershipSteps: Drawn[] = ['start', 'start', 'stop', 'stop', 'restart']
/** What a service does besides handling records quickly. These steps also occur in scenarios without faults. */
const serviceSteps: Drawn[] = ['pause', 'longBatch']
const frequentFaults: Drawn[] = ['kill', 'freeze', 'brokerStop', 'coordinator', 'leader', 'lose', 'lose']
const rareFaults: Drawn[] = [
  'reset',
  'cut',
  'grow',
  'throw',
  'outage',
  'deleteTopic',
  'describe',
  'omitOffsets',
  'refuse',
]
const crashSteps: Drawn[] = ['killAndRestart', 'killAndRestart', 'killAndRestart', 'killAndRestart', 'kill', 'freeze']
const faultSteps = [...frequentFaults, ...frequentFaults, ...rareFaults]

/** The kinds of scenario. Their number is prime, so that each comes with and without faults, and in each duration. */
const scenarioKinds: Omit<RandomOptions, 'faults'>[] = [
  ...(['sticky', 'range', 'roundrobin', 'mixed', 'changeover'] as const).map(assigner => ({ assigner })),
  { assigner: 'sticky', statics: true },
  ...[
    ...[{}, {}, {}, {}, {}, { units: true }, { seeks: true }, { truncations: true }, { 'keep-kafkajs-loop': true }],
    ...[{ statics: true }, { statics: true }, { crashes: true }, { crashes: true }, { lockout: true }],
    ...[{ deploy: true }, { deploy: true, units: true }, { deploy: true, crashes: true }],
  ].map(flags => ({ assigner: 'cooperative' as const, ...flags })),
]

const hasStockLoop = (kind: Omit<RandomOptions, 'faults'>) =>
  kind['keep-kafkajs-loop'] || ['stock', 'mixed', 'changeover'].includes(kind.assigner)

const takesWeights = (assigner: Config['assigner']) => ['cooperative', 'sticky', 'changeover'].includes(assigner)

/** A scenario of the kind that the seed selects. */
export function anyScenario(seed: number, ms = seed % 4 ? 8000 : 30_000): Scenario {
  const kind = scenarioKinds[seed % scenarioKinds.length]!
  const hasFaults = seed % 3 || kind.crashes || kind.truncations || kind.lockout
  // The check of starts knows neither kafkajs' own loop, nor other seeks, nor a log whose end goes back.
  const isExcluded = hasStockLoop(kind) || kind.seeks || kind.truncations || kind.lockout
  const starts = !isExcluded && createRandom(mix(seed, 9)).chance(0.2)
  const weights = takesWeights(kind.assigner) && createRandom(mix(seed, 11)).chance(0.25)
  return randomScenario(seed, { ...kind, starts, weights, faults: hasFaults ? 'all' : 'joins', ms })
}

export function randomScenario(seed: number, options: RandomOptions): Scenario {
  const { assigner, faults, ms } = options
  const random = createRandom(mix(seed, 3))
  const config = settings(random, assigner, ms)
  config.level = faults === 'all' ? 'safety' : 'strict'
  const steps = options.lockout ? lockoutSteps(random, config) : mixedSteps(random, config, options)
  if (options.starts) chooseStarts(createRandom(mix(seed, 10)), config, steps)
  if (options['keep-kafkajs-loop'] && faults === 'all' && !options.lockout) addMaintenance(random, config, steps)
  if (options.weights && takesWeights(assigner)) addWeights(createRandom(mix(seed, 12)), config, steps)
  const inTime = steps.filter(s => s.at < config.durationMs || s.do === 'brokerStart').sort((a, b) => a.at - b.at)
  // Ten minutes cost as much as several other runs, so few have them.
  if (faults === 'all' && random.chance(options.lockout ? 0.3 : 0.03)) addQuietTime(inTime, config)
  // The name is a command line: with these options and `--seed`, simulate.ts generates the same scenario again.
  const flags = [...(ms ? [`ms ${ms}`] : []), ...features.filter(feature => options[feature])]
  const name = [`--assigner ${assigner} --faults ${faults}`, ...flags].join(' --')
  return { name, seed, config, steps: inTime }
}

/** Gives the members weights. A deploy, or else a restart of each member, may add, change or remove them. */
function addWeights(random: Random, config: Config, steps: Step[]) {
  const ofTopic = (count: number) =>
    random.chance(0.3)
      ? random.pick([0.2, 1, 3])
      : { ...Array.from({ length: count }, () => random.pick([0.5, 1, 1, 2, 3, 10])), default: random.int(1, 2) }
  const some = () => Object.fromEntries(config.topics.map(([name, count]) => [name, ofTopic(count)]))
  const same = some()
  const measured = config.assigner === 'cooperative' ? 'measured' : same
  const [before, after] = random.pick<PodSpec['weights'][]>([
    [measured, measured],
    [same, measured],
    [measured, {}],
    [same, same],
    [same, same],
    [{}, same],
    [same, some()],
    [same, {}],
  ])
  const [deploy, rollback] = steps.filter(step => step.do === 'deploy')
  let at = deploy?.at ?? random.int(2000, 5000)
  const starts = steps.filter(step => step.do === 'start')
  const old = starts.filter(step => step.at < at)
  for (const step of starts) step.weights = old.includes(step) || deploy ? before : after
  if (before === after) return
  config.movesOnce = false
  if (deploy) deploy.weights = after
  if (rollback) rollback.weights = before
  // A member that starts during a lockout never joins.
  for (const { who } of deploy || steps.some(step => step.do === 'lockOut') ? [] : old) {
    steps.push({ at, do: 'restart', who: 0, ms: random.int(1, 1000), as: 500 + who, weights: after })
    at += random.int(500, 3000)
  }
  config.durationMs = Math.max(config.durationMs, at)
}

/** Makes the service one that chooses its start by a seek, and lets partitions move while it may still be choosing. */
function chooseStarts(random: Random, config: Config, steps: Step[]) {
  const hasFaults = config.level === 'safety'
  const start: Start = {
    by: random.pick(['store', 'timestamp'] as const),
    in: random.pick(['callback', 'listener'] as const),
    listenerMs: Math.round(random.logUniform(5, hasFaults ? 8000 : 4000)),
    failureProbability: hasFaults ? random.pick([0, 0.3, 0.3]) : 0,
  }
  config.start = start
  config.autoCommit = start.by === 'timestamp' || random.chance(0.3)
  config.commitsEvery = 1
  // A call that takes no time cannot be overtaken. The limits are those of `settings`.
  if (start.in === 'callback')
    config.callbacks.assigned ||= random.int(5, config.assigner === 'cooperative' ? 2800 : 600)
  else {
    const { serviceKeepsUncommittedRecords, ...options } = config.options
    config.options = options
    config.listeners.GROUP_JOIN ??= 0
  }
  // Only a partition without a commit can start at the log's end, so some stay without records for long.
  if (random.chance(0.5)) config.producedEveryMs *= 10
  const deploy = steps.find(step => step.do === 'deploy')
  // The first members keep their partitions until the starts are settled. Those moves must not count as the deploy's.
  if (deploy && config.movesOnce) {
    deploy.at += chooseStartMs
    config.durationMs += chooseStartMs
  }
  if (deploy) return
  const [first] = steps.filter(step => step.do === 'start').sort((a, b) => a.at - b.at)
  const at = first!.at + config.initialDelay + Math.round(random.logUniform(20, 7000))
  steps.push({ ...first!, ...(first!.instance && { instance: 'pod400' }), who: 400, at })
  config.durationMs = Math.max(config.durationMs, at + 1)
}

/**
 * Moves partitions to other brokers, among the other steps and after them. Before some of those moves a topic grows.
 * The partition's owner then finds that in its refreshed metadata, and kafkajs joins from within a fetch.
 */
function addMaintenance(random: Random, config: Config, steps: Step[]) {
  config.brokers = Math.max(2, config.brokers)
  config.durationMs += 10_000
  for (let at = random.int(1, 5000); at < config.durationMs; at += random.int(1, 5000)) {
    if (random.chance(0.3)) steps.push({ at, do: 'grow', topic: random.int(0, 99), by: 1 })
    steps.push({ at, do: 'reassign', part: random.int(0, 99) })
  }
}

/** Puts ten minutes without records before the first fault. In them idle connections are closed, and metadata expire. */
function addQuietTime(steps: Step[], config: Config) {
  const ms = 600_000
  const harmless: string[] = [...membershipSteps, ...serviceSteps]
  const first = steps.findIndex(step => !harmless.includes(step.do))
  if (first < 0) return
  steps.splice(first, 0, { at: steps[first]!.at, do: 'quiet', ms: ms - 2000 })
  for (const step of steps.slice(first + 1)) if (!step.after) step.at += ms
  config.durationMs += ms
  // These settings make the fewest events.
  const { heartbeatIntervalMs, ...options } = config.options
  Object.assign(config, {
    options,
    cost: null,
    maxWait: Math.min(5000, config.metadataMaxAge / 2, config.sessionTimeout / 3),
  })
}

/** A settled group gets no new connections any more. Then members come and go, and roles move, but no connection breaks. */
function lockoutSteps(random: Random, config: Config): Step[] {
  const by = random.pick(['password', 'limit'] as const)
  const keepKafkaJSLoop = random.chance(0.2)
  Object.assign(config, {
    sasl: by === 'password',
    saslLifetime: 0,
    racks: 0,
    sessionTimeout: 30_000,
    rebalanceTimeout: 60_000,
  })
  // kafkajs opens its two connections to a broker when it first needs them. It has both only to its coordinator.
  if (keepKafkaJSLoop) Object.assign(config, { brokers: 1, autoResolve: false })
  const steps: Step[] = []
  let [count, coordinator] = [0, 1]
  const start = (at: number) => steps.push({ at, do: 'start', who: count++, keepKafkaJSLoop })
  for (let i = random.int(1, 3); i > 0; i--) start(random.int(0, 200))
  const lockedAt = Math.round(settledAt(config))
  steps.push({ at: lockedAt, do: 'lockOut', by })
  config.durationMs += lockedAt
  for (let at = lockedAt + 1; at < config.durationMs; at += random.int(1, 4000)) {
    const kind = random.pick<Drawn>(['start', 'stop', 'pause', 'leader', 'leader', 'coordinator', 'coordinator'])
    if (kind === 'start') start(at)
    else if (kind !== 'coordinator') steps.push(...draw(kind, at, random, config, () => count++))
    else if (config.brokers > 1) {
      coordinator = (coordinator % config.brokers) + 1
      steps.push({ at, do: kind, broker: coordinator })
    }
  }
  return steps
}

/** Draws the steps of any other kind of scenario, and sets what they need in `config`. */
function mixedSteps(random: Random, config: Config, options: RandomOptions): Step[] {
  const {
    assigner,
    faults,
    statics,
    deploy,
    units,
    crashes,
    seeks,
    truncations,
    'keep-kafkajs-loop': keepKafkaJSLoop,
  } = options
  // A release that outlasts the rebalance timeout is a fault.
  if (faults !== 'all') config.rebalanceTimeout = 60_000
  if (units) {
    const count = config.topics[0]![1]
    config.topics = config.topics.toSpliced(1, 1, ['t1', random.chance(0.7) ? count : random.int(1, 8)])
    config.options = { ...config.options, coPartitioned: [['t0', 't1']] }
  }
  // Each scenario draws its steps from a random subset of all kinds ("swarm testing"). With fewer kinds, each one
  // occurs often enough in a scenario to coincide with the others.
  const kinds = [...membershipSteps, ...serviceSteps.filter(() => random.chance(0.2))]
  // A consumer with stock kafkajs restarts forever when its topic is deleted, so scenarios with such members delete no
  // topic. Nor do those with units, in which a new member that finds only one of the topics would refuse to start.
  const hasStock = hasStockLoop(options)
  if (faults === 'all')
    kinds.push(...faultSteps.filter(kind => random.chance(0.3) && !((hasStock || units) && kind === 'deleteTopic')))
  if (truncations) kinds.push('truncate', 'truncate', 'truncate', 'truncate')
  if (seeks) kinds.push('seek', 'seek', 'seek', 'seek')
  if (seeks) config.seeksBack = random.chance(0.5)
  if (statics && faults === 'all')
    kinds.push('killAndRestart', 'killAndRestart', ...(random.chance(0.3) ? (['duplicateInstance'] as const) : []))
  const hosts = crashes || (faults === 'all' && random.chance(0.2)) ? random.int(1, 3) : 0
  const sharesVolume = hosts > 1 && random.chance(0.5)
  if (hosts && faults === 'all') kinds.push(...crashSteps, ...(random.chance(0.3) ? (['diskFails'] as const) : []))
  // kafkajs notices added partitions and deleted topics only at a metadata refresh, so force one at least every 10 s.
  if (kinds.includes('grow') || kinds.includes('deleteTopic'))
    config.metadataMaxAge = Math.min(config.metadataMaxAge, 10_000)
  // These settings avoid two bugs of stock kafkajs with racks. It keeps fetching from a dead replica until
  // `metadataMaxAge` has passed. And it never reads a partition if `maxWaitTimeInMs` exceeds `metadataMaxAge`.
  if (config.racks && hasStock) Object.assign(config, { metadataMaxAge: 3000, maxWait: 250 })
  // With `eachBatchAutoResolve`, stock kafkajs skips the rest of a batch when the handler returns early in a rebalance.
  // That would be reported as lost records, so the option is turned off if the group has stock members.
  if (hasStock) config.autoResolve = false
  // One of the callbacks outlasts its timeout.
  if (faults === 'all' && random.chance(0.1))
    config.callbacks[random.pick(['assigned', 'revoked', 'lost'] as const)] =
      (random.int(55, 120) * config.sessionTimeout) / 100
  const steps: Step[] = []
  let count = 0
  const subscriptionsDiffer = !hasStock && !units && config.topics.length > 1 && random.chance(0.2)
  const someTopics = () => {
    const topics = config.topics.map(([name]) => name).filter(() => random.chance(0.6))
    return topics.length > 0 ? { topics } : {}
  }
  const start = (at: number) => {
    const more: PodSpec = { who: count++ }
    // The first member subscribes to all topics, so that each has a consumer at the start.
    if (subscriptionsDiffer && more.who > 0) Object.assign(more, someTopics())
    if (assigner === 'mixed') more.assigners = mixed(random)
    // 'changeover' simulates a migration to the package or a rollback: each member is stock kafkajs or cooperative.
    if (assigner === 'changeover') more.assigners = [random.pick<Assigner>(['stock', 'cooperative'])]
    if (keepKafkaJSLoop) more.keepKafkaJSLoop = random.chance(0.7)
    if (config.racks) more.rack = `rack${random.int(0, config.racks - 1)}`
    if (hosts) more.host = `host${random.int(1, hosts)}`
    if (sharesVolume) more.volume = 'shared'
    if (deploy) more.version = 'v1'
    if (statics) more.instance = `pod${more.who}`
    if (statics && random.chance(0.1)) more.onStop = random.pick(['leave', 'remain'] as const)
    steps.push({ at: Math.round(at), do: 'start', ...more })
    if (kinds.includes('lose') && random.chance(0.1))
      steps.push({ at: Math.round(at), do: 'lose', who: -1, request: 'JoinGroup', ...someLoss(random) })
  }
  for (let i = random.int(1, deploy ? 5 : 4); i > 0; i--)
    start(random.chance(0.5) || deploy ? random.between(0, 200) : random.between(0, 8000))
  const gap = random.logUniform(300, 15_000)
  const next = () => (random.chance(0.3) ? random.logUniform(1, 1000) : gap * random.between(0.2, 2))
  if (deploy) steps.push(...deploySteps(random, config, faults === 'all'))
  // A deploy without faults has no further steps, so that its moves can be counted.
  const first = deploy ? settledAt(config) + next() / 4 : random.between(500, Math.min(12_000, config.durationMs / 3))
  for (let at = first; at < config.durationMs && !config.movesOnce; at += next()) {
    const kind = deploy && random.chance(0.1) ? 'handOver' : random.pick(kinds)
    if (kind === 'start') start(at)
    else steps.push(...draw(kind, Math.round(at), random, config, () => count++))
  }
  // Few other faults last long enough for a loss. Here a member is cut off from the coordinator until its lease is over,
  // perhaps within a batch. When it is back, it has to give up partitions in the usual way.
  if (faults === 'all' && !deploy && random.chance(0.3)) {
    const [at, who] = [random.int(4000, 8000), random.int(0, 99)]
    const ms = Math.round(random.between(1, 1.5) * config.sessionTimeout)
    if (random.chance(0.5)) steps.push({ at: at - 500, do: 'longBatch', who, part: who, records: 60, ms: ms + 2000 })
    steps.push({ at, do: 'cut', who, broker: 'coordinator', ms })
    const backAt = at + ms + random.int(3000, 8000)
    start(backAt)
    if (random.chance(0.5)) config.callbacks.revoked = 600
    config.durationMs = Math.max(config.durationMs, backAt + 1)
  }
  if (!hasStock && !subscriptionsDiffer && random.chance(deploy || statics ? 0.3 : 0.1)) addTopic(steps, random, config)
  for (const step of subscriptionsDiffer ? steps : [])
    if ((step.do === 'restart' || step.do === 'killAndRestart') && random.chance(0.5)) Object.assign(step, someTopics())
  if (!config.autoCommit && config.each === 'message' && random.chance(0.2)) config.commitsEvery = 10
  if (assigner === 'changeover' && faults === 'all' && random.chance(0.6)) rollBack(steps, random)
  // One outage outlasts the handler's retries, so that its consumer crashes and restarts.
  const outage = steps.find(step => step.do === 'outage')
  if (outage && config.retries === 5 && config.maxWait < 5000 && random.chance(0.3))
    outage.ms = random.int(15_000, 30_000)
  // A single record takes longer than the lease, so its call cannot be interrupted. Meanwhile another member joins.
  const batch = steps.findLast(step => step.do === 'longBatch' && step.ms > config.sessionTimeout)
  if (batch && faults === 'all' && random.chance(0.3)) {
    Object.assign(batch, { records: 1 })
    start(batch.at + 500)
  }
  if (faults === 'all' && random.chance(0.25)) addStoreFault(steps, random, config)
  return steps
}

/** From some step on, onPartitionsAssigned throws or hangs, perhaps for longer than its retries or maxPollIntervalMs. */
function addStoreFault(steps: Step[], random: Random, config: Config) {
  const how = random.pick(['throws', 'throws', 'hangs'] as const)
  const ms = Math.round(random.chance(0.5) ? random.logUniform(100, 10_000) : random.between(10_000, 70_000))
  config.callbacks.assigned ??= random.pick([0, 20])
  if (how === 'hangs' && random.chance(0.5))
    config.options = { ...config.options, maxPollIntervalMs: 2 * config.sessionTimeout }
  steps.push({
    at: random.pick(steps).at,
    do: 'storeFault',
    how,
    ms,
    ...(random.chance(0.4) && { part: random.int(0, 99) }),
  })
}

/** A new version reads one more topic. It comes with the scenario's deploy, or else by restarts, the oldest member first. */
function addTopic(steps: Step[], random: Random, config: Config) {
  const before = config.topics.map(([name]) => name)
  const topics = [...before, 'added']
  config.topics.push(['added', random.int(2, 8)])
  const deploy = steps.find(step => step.do === 'deploy')
  let at = deploy?.at ?? random.int(2000, 5000)
  const old = steps.filter(step => step.do === 'start').filter(step => step.at < at)
  for (const step of old) step.topics = before
  config.movesOnce = false
  if (deploy) deploy.topics = topics
  for (const { who } of deploy ? [] : old) {
    steps.push({ at, do: 'restart', who: 0, ms: random.int(1, 1000), as: 300 + who, topics })
    at += random.int(500, 3000)
  }
  config.durationMs = Math.max(config.durationMs, at)
}

/** Lets the first stock member join a cooperative group just as the oldest one, usually its leader, stops. */
function rollBack(steps: Step[], random: Random) {
  const at = random.int(5000, 7000)
  for (const step of steps) if (step.do === 'start' && step.at < at) step.assigners = ['cooperative']
  steps.push(
    { at: 200, do: 'start', who: 100, assigners: ['cooperative'] },
    { at: at - 100, do: 'longBatch', who: 1, part: 0, records: 1, ms: random.int(500, 4000) },
    { at, do: 'start', who: 101, assigners: ['stock'] },
    { at: 0, after: 'm101-\\S+ joins', do: 'stop', who: 0 },
  )
}

/** By this time the first members have settled. */
const settledAt = ({ initialDelay, warmUpMs, latency, callbacks: { assigned = 0, revoked = 0 } }: Config) =>
  2 * (initialDelay + (warmUpMs ?? 0) + assigned + revoked) + 3000 + 100 * latency[1]

/** Draws a deploy and sets what it needs in `config`. With faults it may pause, roll back, time out or kill pods. */
function deploySteps(random: Random, config: Config, hasFaults: boolean): Step[] {
  config.warmUpMs = random.chance(0.5) ? null : random.logUniform(1, hasFaults ? 6000 : 2000)
  config.options = { ...config.options, takeOverTimeoutMs: hasFaults ? random.pick([2000, 5000, 20_000]) : 40_000 }
  config.leaveTimeoutMs = hasFaults ? random.pick([null, null, 2000, 20_000]) : 40_000
  config.preStopMs = random.chance(0.5) ? 0 : random.logUniform(100, hasFaults ? 10_000 : 2000)
  // The grace period may end in the hook, in any round of the hand-over, or in disconnect().
  if (hasFaults && random.chance(0.5)) config.graceMs = 0.95 * config.preStopMs + random.logUniform(10, 10_000)
  config.movesOnce = !hasFaults
  const at = Math.round(settledAt(config))
  config.durationMs = at + Math.min(config.durationMs, 8000)
  const [maxSurge, maxUnavailable] = random.pick<[number, number]>([
    [1, 0],
    [0, 1],
    [1, 1],
    [2, 2],
    [5, 0],
    [0, 5],
  ])
  const [startMs, hasProbe] = [random.logUniform(100, 3000), random.chance(0.5)]
  const rollout = { do: 'deploy', maxSurge, maxUnavailable, startMs, hasProbe } as const
  const pause = hasFaults && random.chance(0.15) && { pausesAfter: 1 }
  const steps: Step[] = [{ at, ...rollout, as: 100, version: 'v2', ...pause }]
  if (hasFaults && random.chance(0.2)) steps.push({ at: at + random.int(1, 6000), ...rollout, as: 200, version: 'v1' })
  return steps
}
