// One random life of an example: its input, its downstream, and what happens to its pods. The example is judged by its
// promise, and by what the downstream has got in the end.
import type { ConsumerEvent } from '../../driver/events'
import { createRandom, mix } from '../../runtime/random'
import { range, sleep, topic } from '../helpers'
import type { Script } from '../script'
import type { Testbed } from '../testbed'
import { Downstream } from './downstream'
import { drawEvents } from './events'
import { type Example, type Life, promises, type StandIns } from './example'
import { Fleet } from './fleet'
import { Freezer } from './freezer'
import { Input } from './input'
import { ExampleProcess, type Exit, type Surroundings } from './process'
import { read, toCommonJS, withAwaitHooks } from './source'

const unrecorded: ConsumerEvent[] = [
  'REBALANCING',
  'GROUP_JOIN',
  'HEARTBEAT',
  'FETCH_START',
  'FETCH',
  'START_BATCH_PROCESS',
  'COMMIT_OFFSETS',
]

function drawLife(sim: Testbed, file: string, { payments, skipsInvalidOrders = false }: Example): Life {
  // With the file's name, the few seeds of the suite give each example other lives.
  const random = createRandom([...Buffer.from(file)].reduce(mix, sim.seed))
  const latency = random.logUniform(0.5, 10)
  sim.network.latency = [0.5 * latency, 1.5 * latency]
  const hasPayments = payments === 'always' || payments === 'pairs' || random.chance(0.3)
  const input = new Input(sim, random, {
    topics: hasPayments ? [topic, 'payments'] : [topic],
    partitions: random.int(2, 4),
    isPaired: payments === 'pairs',
    writing: random.pick(['plain', 'in transactions', 'with aborted transactions']),
    isCompacted: random.chance(0.25),
    hasInvalidBatches: skipsInvalidOrders && random.chance(0.5),
  })
  const downstream = new Downstream(sim, random, random.pick([5, 60, 500]))
  return { sim, random, input, downstream, isFaultless: random.chance(0.3) }
}

type Compiled = Map<string, ReturnType<typeof withAwaitHooks>>

function surroundingsOf(life: Life, example: Example, standIns: StandIns, freezer: Freezer, compiled: Compiled) {
  const { sim, input, downstream } = life
  const isAdded = input.options.topics.length > 1 && ['any', 'another handler'].includes(example.payments)
  return {
    sim,
    unrecorded,
    env: { BROKERS: 'kafka:9092', STORE: '.' },
    secondTopic: isAdded ? { name: 'payments', isShared: example.payments === 'any' } : undefined,
    modules: () => ({}),
    print() {},
    ...standIns,
    codeOf(file) {
      if (!compiled.has(file))
        compiled.set(file, withAwaitHooks(toCommonJS(example.edit?.(read(file), file) ?? read(file)), file))
      const { code, places } = compiled.get(file)!
      for (const place of places) freezer.places.add(place)
      return code
    },
    contentOf: (...place) => input.contentOf(...place),
    atAwait: (...values) => freezer.atAwait(...values),
    // A restart would hide these.
    onError(error) {
      if (error instanceof TypeError || error instanceof ReferenceError) downstream.wrong.push(`${error.stack}`)
    },
  } satisfies Surroundings
}

/** Plays a life of the example in `file`. Resolves with what has gone wrong. */
export async function play(sim: Testbed, file: string, example: Example, compiled: Compiled = new Map()) {
  const life = drawLife(sim, file, example)
  const { random, input, downstream, isFaultless } = life
  const standIns = example.standIns(life)
  const freezer = new Freezer(sim, random)
  const around = surroundingsOf(life, example, standIns, freezer, compiled)
  const handsOver = random.chance(0.6)
  const fleet = new Fleet(
    sim,
    random,
    (host, version) => new ExampleProcess({ ...around, host, version: handsOver ? `v${version}` : undefined }, file),
  )
  const isDue = (order: { topic: string }) => order.topic === topic || example.payments !== 'another handler'
  const due = () => new Set(input.valid.filter(isDue).map(({ id }) => id))
  const missing = () => [...due()].filter(id => !downstream.arrivals.has(id))

  /** Whether the running pods get to the end of each partition, with all that is due, within ten minutes. */
  async function catchesUp() {
    const last = input.writeEverywhere()
    const areHandled = () => last.every(each => sim.recorder.finishedBy(`${each.topic}-${each.partition}`)[each.offset])
    for (const _ of range(600)) {
      await sleep(1000)
      if (areHandled() && (standIns.afterLastStop || missing().length === 0)) return true
    }
    return false
  }

  sim.log(`the life has ${JSON.stringify({ ...input.options, isFaultless, handsOver })}`)
  input.writeBacklog(random.pick([0, 10, 30]))
  const traffic = setInterval(() => input.writeAnywhere(3), random.pick([500, 1500]))
  for (const _ of range(random.int(1, 3))) fleet.add()
  for (const [name, event] of drawEvents(life)) {
    await sleep(random.logUniform(1000, 15_000))
    sim.log(`the life goes on with ${name}`)
    await event({ ...life, fleet, freezer })
  }
  // Records keep coming until every pod is back, so that late ones meet the work of their successors.
  await sleep(Math.max(sim.now, freezer.thawsAt, ...sim.network.cuts.values()) - sim.now + random.between(0, 5000))
  clearInterval(traffic)
  freezer.removeTraps()
  downstream.heal()
  sim.log('the life ends')
  let hasStalled = !(await catchesUp())
  // An offset that is not committed, or has gone back, shows only when the next pod starts from it.
  await sleep(Math.max(freezer.thawsAt, downstream.failsUntil) - sim.now)
  await fleet.stopAll()
  fleet.add()
  hasStalled ||= !(await catchesUp())
  await fleet.stopAll()
  standIns.afterLastStop?.()

  const { repeats } = promises[example.promise]
  const mayRepeat = repeats === 'always' || (repeats === 'after a fault' && !isFaultless)
  const count = (exit: Exit) => fleet.exits.filter(each => each === exit).length
  const failures = count(1) + (example.runsKafkaJSLoop ? 0 : sim.crashes + count('SIGKILL'))
  const expected = due()
  if (example.runsKafkaJSLoop) for (const { id, fate } of input.orders) if (fate === 'aborted') expected.add(id)
  const arrivals = [...downstream.arrivals]
  return {
    hasStalled,
    lost: missing(),
    repeated: mayRepeat ? [] : arrivals.flatMap(([id, count]) => (count > 1 ? id : [])),
    wrong: [...downstream.wrong, ...arrivals.flatMap(([id]) => (expected.has(id) ? [] : `order ${id} has arrived`))],
    failuresWithoutFault: isFaultless ? failures : 0,
  }
}

const bugsOfKafkaJS = {
  twoOwners: 'kafkajs finishes a batch that it has lost',
  repeatedWithoutCause: 'kafkajs drops a commit that a rebalance has refused',
  aborted: 'kafkajs can deliver the records of aborted transactions',
}

/** The script that plays the life of its seed. */
export function lifeOf(file: string, example: Example): Script {
  const compiled: Compiled = new Map()
  return async testbed => {
    const sim = testbed({ breaks: example.runsKafkaJSLoop ? bugsOfKafkaJS : (example.breaks ?? {}) })
    const { hasStalled, lost, repeated, wrong, failuresWithoutFault } = await play(sim, file, example, compiled)
    sim.check('whether it has stalled', hasStalled, false)
    sim.check('lost', lost.length, 0)
    sim.check('repeated', repeated.length, 0)
    sim.check('wrong', wrong.slice(0, 3), [])
    sim.check('crashes and failed exits without a fault', failuresWithoutFault, 0)
  }
}
