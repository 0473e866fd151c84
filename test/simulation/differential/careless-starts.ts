// Services that start without awaiting their calls, leave `connect()` out, or make a call twice. Whether that works
// with stock kafkajs can depend on a single microtask. Whatever works regardless must work with the package too.

import type { KafkaConfig } from 'kafkajs'
import { createRandom, mix } from '../runtime/random'
import { atMost, type Expected, outcome, quick, range, sasl, sleep, topic } from './helpers'
import type { Script, Scripts } from './script'
import type { Testbed } from './testbed'

const otherTopic = 'payments'

type Call = 'connect' | 'subscribe' | 'subscribeToOther' | 'subscribeToPattern' | 'run' | 'describeGroup' | 'disconnect'
/** What the service waits for after a call. Without any, it makes the next call in the same tick. */
type Wait = 'result' | { ticks: number } | { ms: number }

export interface Start {
  steps: [Call, Wait?][]
  /** The kind of function that the option `brokers` is. By default it is a list. */
  brokers?: 'sync' | 'async' | 'slow' | undefined
  sasl?: 'plain' | 'oauthbearer' | undefined
  /** The first call of the `brokers` function or of the token provider throws, or the first address is dead. */
  failsFirst?: 'brokers' | 'token' | 'address' | undefined
  /** Why kafkajs runs its own loop, if it does. */
  fallback?: 'keepKafkaJSLoop' | 'custom-assigner' | undefined
  /**
   * Whether a call may reject if the last step disconnects while that call runs. Stock may finish such a call by
   * connecting again, which keeps its process from exiting.
   */
  mayAbort?: true
}

const orders: Call[][] = [
  ['connect', 'subscribe', 'run'],
  ['connect', 'subscribe', 'subscribeToOther', 'run'],
  ['connect', 'subscribeToPattern', 'subscribe', 'run'],
  ['connect', 'subscribe', 'connect', 'subscribeToOther', 'run', 'run'],
  ['connect', 'subscribe', 'run', 'connect', 'run'],
  ['connect', 'subscribe', 'run', 'describeGroup'],
  ['connect', 'disconnect', 'connect', 'subscribe', 'run'],
  ['connect', 'subscribe', 'disconnect'],
  ['connect', 'subscribeToPattern', 'disconnect'],
  ['disconnect', 'connect', 'subscribeToPattern', 'subscribe', 'run'],
  ['subscribe', 'connect', 'run'],
  ['subscribe', 'subscribeToOther', 'run'],
]

const maxTicks = 12

export function randomStart(seed: number): Scripts[string] {
  const random = createRandom(mix(seed, 22))
  const sameTickChance = random.pick([0.3, 0.7, 1])
  const wait = () => random.pick<Wait>(['result', { ticks: random.int(1, maxTicks) }, { ms: random.int(1, 50) }])
  const start: Start = {
    steps: random.pick(orders).map(call => (random.chance(sameTickChance) ? [call] : [call, wait()])),
    brokers: random.pick([undefined, undefined, 'sync', 'async', 'slow']),
    sasl: random.pick([undefined, undefined, 'plain', 'oauthbearer']),
    failsFirst: random.pick([undefined, undefined, 'brokers', 'token', 'address']),
    fallback: random.pick([undefined, undefined, undefined, 'keepKafkaJSLoop', 'custom-assigner']),
    mayAbort: true,
  }
  // If kafkajs' own loop crashes between two calls of run(), its restart adds a second loop, which the checker rejects.
  if (start.fallback && start.steps.filter(([call]) => call === 'run').length > 1) start.steps.pop()
  const setup = { brokers: random.pick([1, 3]), latency: random.pick([0.3, 10]) }
  const play =
    (steps: Start['steps']): Script =>
    testbed =>
      playStart(testbed(setup), { ...start, steps })
  return Object.assign(play(start.steps), { retimed: retimed(start.steps).map(play) })
}

/** The same calls in the same order, with another number of microtasks between two calls that only microtasks part. */
function retimed(steps: Start['steps']): Start['steps'][] {
  return steps.slice(0, -1).flatMap(([call, wait = { ticks: 0 }], i) => {
    if (wait === 'result' || 'ms' in wait) return []
    const others = range(maxTicks + 1).filter(ticks => ticks !== wait.ticks)
    return others.map(ticks => steps.with(i, [call, { ticks }]))
  })
}

type Flaw = 'unread' | 'crashes' | 'failedCalls' | 'membersLeft' | 'socketsLeft'

/** Starts a consumer, lets it read, and disconnects it. Where nothing is `expected`, stock is the limit. */
export async function playStart(sim: Testbed, start: Start, expected: { [Name in Flaw]?: Expected } = {}) {
  sim.log(JSON.stringify(start))
  const check = (flaw: Flaw, count: number) => sim.check(flaw, count, expected[flaw] ?? atMost(1))
  // Both runs get the same luck: the network has no jitter, and kafkajs picks the same brokers and backoffs.
  const luck = Math.random()
  sim.clock.random = () => luck
  const [latency] = sim.network.latency
  sim.network.latency = [latency, latency]
  sim.createTopic(otherTopic, 1)
  const service = sim.service({
    ...quick,
    client: clientOf(sim, start),
    keepKafkaJSLoop: start.fallback === 'keepKafkaJSLoop',
    alsoLists: start.fallback === 'custom-assigner' ? ['foreign'] : [],
  })
  const { consumer } = service
  const unread = new Set(start.steps.flatMap(topicsOf))
  for (const name of [topic, otherTopic]) sim.cluster.produce(name, 0, 1)
  const calls: Record<Call, () => Promise<unknown>> = {
    connect: () => consumer.connect(),
    subscribe: () => consumer.subscribe({ topic, fromBeginning: true }),
    subscribeToOther: () => consumer.subscribe({ topic: otherTopic, fromBeginning: true }),
    subscribeToPattern: () => consumer.subscribe({ topic: new RegExp(otherTopic), fromBeginning: true }),
    run: () => service.run({ eachMessage: payload => unread.delete(payload.topic) }),
    describeGroup: () => consumer.describeGroup(),
    disconnect: () => consumer.disconnect(),
  }

  let resolved = 0
  let aborted = 0
  let isAborting = false
  async function takeSteps() {
    for (const [i, [call, wait]] of start.steps.entries()) {
      if (start.mayAbort && call === 'disconnect' && i === start.steps.length - 1) isAborting = true
      const result = calls[call]().then(
        () => resolved++,
        error => {
          sim.log(`${call} rejects: ${error}`)
          if (isAborting && call !== 'disconnect') aborted++
        },
      )
      if (!wait) continue
      if (wait === 'result') await result
      else if ('ms' in wait) await sleep(wait.ms)
      else for (const _ of range(wait.ticks)) await null
    }
  }
  void takeSteps()
  await sleep(20_000)
  check('unread', unread.size)
  check('crashes', sim.crashes)
  check('failedCalls', start.steps.length - resolved - aborted)

  if (start.steps.at(-1)![0] !== 'disconnect') await sim.time(outcome(consumer.disconnect()))
  await sleep(2000)
  check('membersLeft', sim.members)
  check('socketsLeft', sim.openSockets)
}

/** The topics that a step subscribes to for certain. A pattern counts only once a broker has listed the topics. */
function topicsOf([call, wait]: Start['steps'][number]): string[] {
  if (call === 'subscribe') return [topic]
  return call === 'subscribeToOther' || (call === 'subscribeToPattern' && wait === 'result') ? [otherTopic] : []
}

function clientOf(sim: Testbed, start: Start): Partial<KafkaConfig> {
  let hasFailed = false
  function lookUp<Value>(what: Start['failsFirst'], value: Value): Value {
    if (hasFailed || what !== start.failsFirst) return value
    hasFailed = true
    throw new Error(`no ${what} yet`)
  }
  const addresses = sim.cluster.brokers.map(({ host, port }) => `${host}:${port}`)
  if (start.failsFirst === 'address') addresses.unshift('retired:9092')
  const sync = () => lookUp('brokers', addresses)
  const functions = { sync, async: async () => sync(), slow: () => sleep(20).then(sync) }
  const oauthBearerProvider = async () => lookUp('token', { value: 'token' })
  const mechanisms = { plain: sasl, oauthbearer: { mechanism: 'oauthbearer', oauthBearerProvider } } as const
  return {
    brokers: start.brokers ? functions[start.brokers] : addresses,
    ...(start.sasl && { sasl: mechanisms[start.sasl] }),
  }
}
