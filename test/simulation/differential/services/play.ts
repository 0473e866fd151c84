// One run of a random service. It has a backlog, and a minute of traffic in which its events happen. Then the group
// may catch up, and stops.
import { Callbacks } from '../../driver/callbacks'
import { fetchedBytesOf } from '../fetched-bytes'
import { range, sleep, topic } from '../helpers'
import type { Finding } from '../script'
import type { Setup, Testbed } from '../testbed'
import { type Event, readsFromBeginning, type Spec } from './choices'
import { runOptions } from './handler'
import { gracePeriodMs, Pod, type Surroundings } from './pod'
import { World, warmMs } from './world'

const minutesOf = ({ measuresWeights }: Spec) => (measuresWeights ? 7 : 1)
const trafficMsOf = (spec: Spec) => 60_000 * minutesOf(spec)
/** How long after the traffic the group is stopped, although it is still catching up. */
const catchUpMs = 180_000
/** A group that has finished no record for this long is stuck. */
const stuckMs = 45_000
/** A run that exceeds these is in a busy loop, which would take minutes to simulate. */
const busyLoop = { events: 150_000, fetchedBytes: 2e8 }

export interface Played extends Surroundings {
  readonly sim: Testbed
  /** What is wrong with the calls of the partition callbacks. */
  readonly findings: Finding[]
  fetchedBytes: number
  spins: boolean
  /** True if the group was stopped while it was still catching up. */
  isCutShort?: boolean
  /** The group's rounds and committed offsets before the last stop. Missing if the run `spins`. */
  atStop?: { rounds: number; committed: number[] }
}

export const setupOf = ({ assigner, brokers, partitions, latency }: Spec): Setup => ({
  ...{ brokers, partitions, latency, initialDelay: 3000 },
  assigner: assigner === 'plain' ? 'sticky' : assigner,
})

/** @param seed draws the load and the times of the events. The seed of `sim` draws the network's delays */
export async function play(sim: Testbed, spec: Spec, seed: number, isWatched: boolean): Promise<Played> {
  const findings: Finding[] = []
  const callbacks = new Callbacks({
    recorder: sim.recorder,
    log: text => sim.log(text),
    callbackTimeoutMs: Infinity,
    fail: (kind, text) => findings.push({ kind, text }),
  })
  const world = new World(sim, spec, seed)
  const run: Played = {
    sim,
    world,
    pods: [],
    callbacks,
    isWatched,
    runOptions,
    findings,
    fetchedBytes: 0,
    spins: false,
  }
  const spinning = new Promise<void>(resolve => {
    sim.cluster.onExchange = exchange => {
      run.fetchedBytes += fetchedBytesOf(exchange)
      run.spins ||=
        sim.clock.events > minutesOf(spec) * busyLoop.events ||
        run.fetchedBytes > minutesOf(spec) * busyLoop.fetchedBytes
      if (run.spins) resolve()
    }
  })
  await Promise.race([live(run), spinning])
  return run
}

async function live(run: Played): Promise<void> {
  const { sim, world, pods } = run
  const { spec, random } = world
  const trafficMs = trafficMsOf(spec)
  const limitMs = trafficMs + catchUpMs
  if (spec.topics > 1) sim.createTopic('payments', spec.partitions)
  produceBacklog(world)
  const eventsAt = [12_000, 27_000].map(at => at + random.int(0, 6000))
  for (const _ of range(spec.pods)) await sleep(random.int(1, 100)).then(() => new Pod(run))
  const events = [spec.event, spec.secondEvent].map((event, i) => sleep(eventsAt[i]!).then(() => happen(run, event)))
  await Promise.all([...events, produceTraffic(world)])

  const isStuck = () => sim.now - Math.max(world.doneAt, trafficMs) > stuckMs + spec.flushMs
  const isIdle = () => world.unfinished === 0 && sim.now - world.doneAt > 2500
  await until(sim, () => isIdle() || isStuck(), limitMs)
  run.isCutShort = sim.now >= limitMs
  // Stock kafkajs applies and commits a seek only after its pending Fetch.
  await sleep(spec.maxWaitTimeInMs + random.int(0, 3000))
  run.atStop = { rounds: sim.group.generation, committed: sim.committed }
  for (const pod of pods) pod.stop()
  await until(sim, () => pods.every(pod => pod.endedAt), sim.now + gracePeriodMs + 1000)
}

async function until(sim: Testbed, holds: () => unknown, deadline: number): Promise<void> {
  while (!holds() && sim.now < deadline) await sleep(500)
}

/** About how long a record takes. The load is cut to what the service can do. */
function recordMs(spec: Spec): number {
  const { workMs, defers, handler, pauses, commits, autoCommitThreshold, latency } = spec
  const isSingle = handler === 'eachMessage'
  const atOnce = defers === 'buffer' || handler.endsWith('at once') ? 10 : 1
  const callMs = (pauses === 'rate limit' ? 100 : 0) + (commits === 'transaction' ? 30 + 8 * latency : 0)
  const commitsEach = commits === 'each step' || autoCommitThreshold === 1 || (commits === 'each call' && isSingle)
  const incidentMs = [pauses, spec.slow, spec.fails].includes('rarely') ? 40 + spec.failsAfterMs / 40 : 0
  return (workMs + incidentMs + (commitsEach ? 20 + 2 * latency : 0)) / atOnce + (isSingle ? callMs : 0)
}

function produceBacklog(world: World): void {
  const { sim, spec } = world
  const behind = spec.backlogIn === 'all' ? sim.cluster.partitions : [sim.partition(0)]
  const backlog = Math.min(
    spec.backlog,
    (80_000 / recordMs(spec)) * Math.min(spec.pods * spec.concurrency, behind.length),
  )
  for (const log of behind)
    for (let left = Math.ceil(backlog / behind.length); left > 0; ) {
      const count = Math.min(left, spec.log === 'plain' ? 10 : world.random.int(1, 6))
      world.produce(log, count)
      left -= count
    }
  for (const log of sim.cluster.partitions) world.age(log)
}

/** The traffic takes at most half of one handler's time. */
async function produceTraffic(world: World): Promise<void> {
  const { sim, spec, random } = world
  const trafficMs = trafficMsOf(spec)
  const burst = spec.traffic === 'bursts' ? 20 : 1
  const gapMs = burst * Math.max(1000 / spec.perSecond, 2 * recordMs(spec))
  // A group that starts at the end of the log has to have started.
  if (!readsFromBeginning(spec)) await sleep(warmMs)
  while (sim.now + gapMs < trafficMs) {
    await sleep(gapMs * random.between(0.5, 1.5))
    const { partitions } = sim.cluster
    for (const _ of range(burst))
      world.produce(
        spec.traffic === 'hot partition' && random.chance(0.9) ? partitions[0]! : random.pick(partitions),
        1,
      )
  }
  await sleep(trafficMs - sim.now)
}

async function happen(run: Played, event: Event): Promise<unknown> {
  const { sim, world } = run
  const { cluster } = sim
  const live = run.pods.filter(pod => pod.isLive)
  const [first] = live
  const next = (broker: number) => (broker % cluster.brokers.length) + 1
  if (event !== 'none') sim.log(`the event: ${event}`)
  switch (event) {
    case 'join':
      return new Pod(run, first?.version)
    case 'leave':
      return live.length > 1 && first!.stop()
    case 'kill':
      return first?.restart()
    case 'deploy':
      return deploy(run, live)
    case 'cut':
      return first && sim.network.cuts.set(first.service.name, sim.now + 8000)
    case 'freeze':
      return first?.service.process.freeze(world.spec.sessionTimeout + 5000)
    case 'grow':
      return sim.createTopic(topic, cluster.topics.get(topic)!.length + 2)
    case 'replay': {
      const owner = live.find(pod => ownerOf(sim, `${topic}-0`) === pod.service.name)
      const offset = (world.store.get(`${topic}-0`) ?? 0) - 200
      return owner?.service.process.run(() => owner.seekBack({ topic, partition: 0 }, offset))
    }
    case 'election':
      return cluster.partitions.map(each => cluster.moveLeader(each, next(each.leader)))
    case 'reassign':
      return sim.reassign(sim.partition(0))
    case 'coordinator':
      return cluster.moveCoordinator(next(cluster.coordinator), 500)
    case 'throttle':
    case 'brief throttle': {
      cluster.fetchThrottleMs = event === 'throttle' ? 500 : 50
      const pending = [...cluster.delayedFetches]
      const hasHit = () => pending.length === 0 || pending.some(fetch => !cluster.delayedFetches.has(fetch))
      await (event === 'throttle' ? sleep(5000) : sim.timeUntil(hasHit).then(() => sleep(40)))
      return (cluster.fetchThrottleMs = 0)
    }
    case 'broker restart':
    case 'broker crash':
      if (cluster.brokers.length === 1) return sim.outage(5000)
      cluster.stop(1, { clean: event === 'broker restart', failOverMs: 6000 })
      return sleep(10_000).then(() => cluster.start(1))
  }
}

/** Replaces a quarter of the pods at a time. */
async function deploy(run: Played, pods: Pod[]): Promise<void> {
  const surge = Math.ceil(pods.length / 4)
  for (let i = 0; i < pods.length; i += surge) {
    const old = pods.slice(i, i + surge)
    for (const { version } of old) new Pod(run, version + 1)
    await sleep(run.world.random.int(1000, 8000))
    for (const pod of old) pod.stop({ handsOver: run.world.spec.handsOver })
  }
}

const ownerOf = ({ recorder }: Testbed, key: string) =>
  recorder.log
    .flatMap(entry => (entry.type === 'assigned' && entry.partitions.includes(key) ? entry.member : []))
    .at(-1)
