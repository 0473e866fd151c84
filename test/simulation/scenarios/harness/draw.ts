// Draws the parts of a random scenario: its settings, and the parameters of each step. generate.ts puts them together.
import { someCallbacks, someListeners } from '../../driver/hooks'
import type { Assigner } from '../../driver/service'
import type { Loss } from '../../runtime/network'
import type { Random } from '../../runtime/random'
import { Config } from './config'
import type { Step, StepKind } from './steps'

/** The kinds of steps that are drawn at random. Each `brokerStop` brings its `brokerStart`. */
export type Drawn = Exclude<
  StepKind,
  | 'setClock'
  | 'blackhole'
  | 'brokerStart'
  | 'emptyMetadata'
  | 'recreateTopic'
  | 'deploy'
  | 'quiet'
  | 'reassign'
  | 'lockOut'
  | 'storeFault'
>

/** The requests that `lose` picks from. Those of a round count double, because a member sends few of them. */
const requests = [
  ...['ApiVersions', 'Metadata', 'FindCoordinator', 'ListOffsets', 'OffsetFetch', 'Fetch', 'OffsetCommit', 'Heartbeat'],
  ...['JoinGroup', 'JoinGroup', 'SyncGroup', 'SyncGroup', 'LeaveGroup', 'DescribeGroups'],
]

export function settings(random: Random, assigner: Config['assigner'], ms: number | undefined): Config {
  const sessionTimeout = random.pick([6000, 10_000, 10_000, 30_000])
  const brokers = random.int(1, 3)
  const topics = Array.from({ length: random.int(1, 3) }, (_, i): [string, number] => [`t${i}`, random.int(1, 8)])
  const partitions = topics.reduce((n, [, count]) => n + count, 0)
  return {
    ...new Config(),
    assigner,
    brokers,
    topics,
    racks: brokers === 3 && random.chance(0.3) ? 3 : 0,
    sessionTimeout,
    rebalanceTimeout: random.pick([sessionTimeout, 10_000, 60_000]),
    heartbeatInterval: random.pick([500, 1000, 3000]),
    maxWait: random.pick([250, 500, 5000]),
    metadataMaxAge: random.pick([3000, 10_000, 300_000]),
    initialDelay: random.pick([0, 100, 3000]),
    each: random.pick(['message', 'batch'] as const),
    autoCommit: random.chance(0.7),
    autoCommitInterval: random.pick([null, null, 500, 5000]),
    autoCommitThreshold: random.pick([null, null, 10]),
    autoResolve: random.chance(0.7),
    commitsUncommitted: random.chance(0.5),
    concurrency: random.pick([1, 1, 3, 8]),
    handlerMs: random.logUniform(0.5, 10),
    slowProbability: random.chance(0.4) ? 0.003 : 0,
    slowMs: random.logUniform(100, 4000),
    // An eager member runs its callbacks within the rebalance timeout, one after another and after its handlers.
    callbacks: someCallbacks(random, assigner === 'cooperative' ? 2800 : 600),
    listeners: someListeners(random, 2000),
    sasl: random.chance(0.25),
    saslLifetime: random.pick([0, 0, 20_000]),
    transactions: random.chance(0.2),
    retries: random.pick([5, 5, 12]),
    cost: random.chance(0.5) ? null : [random.logUniform(0.01, 1), random.logUniform(5, 500)],
    latency: random.pick<Config['latency']>([
      [0.1, 1],
      [0.2, 5],
      [2, 40],
    ]),
    options: {
      ...(random.chance(0.3) && { heartbeatIntervalMs: random.pick([100, 500, 2000]) }),
      ...(random.chance(0.2) && { drainTimeoutMs: random.pick([0, 50, 1500]) }),
      ...(random.chance(0.2) && { serviceKeepsUncommittedRecords: true }),
    },
    producedEveryMs: partitions * random.logUniform(100, 1500),
    durationMs: ms ?? random.int(30, 90) * 1000,
  }
}

/** Random names for a member's `partitionAssigners`. All lists include 'stock', so the members share a protocol. */
export function mixed(random: Random): Assigner[] {
  if (random.chance(0.3)) return ['stock']
  const ours: Assigner[] = ['cooperative', 'sticky', 'range', 'roundrobin']
  const list = ours.filter(() => random.chance(0.4))
  return list.toSpliced(random.int(0, list.length), 0, 'stock')
}

export const someLoss = ({ pick, chance }: Random): Loss => ({
  what: pick(['request', 'response'] as const),
  silently: chance(0.4),
})

/** Draws a step's parameters. `nextMember` returns the number for a new member. */
export function draw(kind: Drawn, at: number, random: Random, config: Config, nextMember: () => number): Step[] {
  const { sessionTimeout, brokers } = config
  const { logUniform, int, chance } = random
  const [who, part, topic, broker] = [int(0, 99), int(0, 99), int(0, 99), int(1, brokers)]
  const loseMs = chance(0.3) ? logUniform(1, 1000) : 0
  // Handlers are idle most of the time, so half of the members that end get some work just before.
  const busy: Step[] = chance(0.5) ? [{ at: at - 100, do: 'longBatch', who, part, records: 5, ms: 400 }] : []
  switch (kind) {
    case 'stop':
      return [...busy, { at, do: kind, who }]
    case 'restart':
    case 'killAndRestart':
    case 'duplicateInstance':
      return [...busy, { at, do: kind, who, ms: logUniform(1, 5000), as: nextMember() }]
    case 'brokerStop': {
      const how = random.pick([{ clean: true }, { clean: true }, {}, { silent: true }, { frozen: true }])
      return [
        { at, do: kind, broker, ...how, failOverMs: logUniform(300, 9000), loseMs },
        { at: Math.round(at + logUniform(200, 30_000)), do: 'brokerStart', broker },
      ]
    }
    case 'freeze':
      return [{ at, do: kind, who, ms: logUniform(50, 2.5 * sessionTimeout) }]
    case 'diskFails':
      return [{ at, do: kind, who, ms: logUniform(1, 10_000), hangs: chance(0.5) }]
    case 'cut':
      return [{ at, do: kind, who, broker: int(0, brokers), ms: logUniform(50, 2 * sessionTimeout) }]
    case 'longBatch':
      return [
        {
          at,
          do: kind,
          who,
          part,
          records: int(30, 60),
          ms: random.between(0.5, 2) * Math.min(sessionTimeout, 10_000),
        },
      ]
    case 'outage':
      return [{ at, do: kind, who, ms: logUniform(50, 2000) }]
    case 'refuse':
      return [{ at, do: kind, who, ms: logUniform(10, sessionTimeout) }]
    case 'lose': {
      const skip = chance(0.5) ? 0 : int(1, 3)
      return [{ at, do: kind, who, request: random.pick(requests), skip, ...someLoss(random) }]
    }
    case 'coordinator':
      return [{ at, do: kind, broker, loseMs }]
    case 'leader':
      return [{ at, do: kind, part, broker }]
    case 'truncate':
      return [{ at, do: kind, part, broker, records: Math.round(logUniform(1, 100)) }]
    case 'grow':
      return [{ at, do: kind, topic, by: int(1, 4) }]
    case 'deleteTopic':
      return [{ at, do: kind, topic }]
    case 'pause':
      return [{ at, do: kind, who, part, ms: logUniform(10, 10_000) }]
    case 'seek':
      return [{ at, do: kind, part, back: int(0, 50) }]
    case 'omitOffsets':
      return [{ at, do: kind, ms: logUniform(50, 1000) }]
    default:
      return [{ at, do: kind, who }]
  }
}
