// Services that call connect(), subscribe(), run(), stop() and disconnect() in any order: from timers and listeners,
// while earlier calls are pending, and around crashes and kafkajs' restarts.

import type { Service } from '../driver/service'
import { createRandom, mix } from '../runtime/random'
import { after, type Expected, outcome, quick, range, sleep, topic } from './helpers'
import type { Script } from './script'
import type { Testbed } from './testbed'

type Call = 'connect' | 'subscribe' | 'run' | 'stop' | 'disconnect'
/** `fail` makes the handler throw until the consumer has crashed. `outage` kills a broker for 3 s. */
type Action = Call | 'fail' | 'outage'
const triggers = ['start', 'CONNECT', 'GROUP_JOIN', 'STOP', 'DISCONNECT', 'CRASH', 'restartOnFailure'] as const

export interface Plan {
  /** Each step is taken once, at the first event `on`: at once, or after `afterMs`. It awaits its actions in turn. */
  steps: { on: (typeof triggers)[number]; afterMs?: number; actions: Action[] }[]
  autoCommit?: boolean
  handlerMs?: number
  /** How long the service's `restartOnFailure` takes to return true. */
  decisionMs?: number
}

const sequences: Action[][] = [
  ['run'],
  ['run'],
  ['connect'],
  ['stop'],
  ['disconnect'],
  ['outage'],
  ['fail'],
  ['stop', 'run'],
  ['disconnect', 'run'],
  ['disconnect', 'connect'],
  ['connect', 'subscribe', 'run'],
  ['disconnect', 'connect', 'subscribe', 'run'],
]

export function randomCalls(seed: number): Script {
  const random = createRandom(mix(seed, 21))
  const steps: Plan['steps'] = range(random.int(1, 6)).map(() => ({
    on: random.pick(triggers),
    afterMs: random.chance(0.4) ? 0 : Math.round(random.logUniform(1, 5000)),
    actions: random.pick(sequences),
  }))
  if (random.chance(0.7)) steps.push({ on: 'start', afterMs: random.int(0, 2000), actions: ['fail'] })
  const plan = {
    steps,
    autoCommit: random.chance(0.5),
    handlerMs: random.pick([0, 20, 300]),
    decisionMs: random.pick([0, 0, 50, 3000]),
  }
  const setup = { brokers: random.pick([1, 3]), partitions: 2, latency: random.pick([0.3, 10]) }
  return testbed => play(testbed(setup), plan)
}

/** Plays `plan`, lets the consumer settle, and counts its flaws. Then disconnects it, and counts what is left. */
export async function play(sim: Testbed, plan: Plan, none: Expected = 0) {
  sim.log(JSON.stringify(plan))
  const caller = new Caller(sim, plan)
  const { service } = caller
  await service.subscribe()
  const stopStream = sim.stream(500)
  caller.start()
  await sleep(30_000)
  caller.finish()
  await sleep(30_000)
  const handledBefore = sim.handled.length
  await sleep(2000)
  stopStream()
  await sleep(20_000)

  const ends = range(2).map(id => Math.max(-1, ...sim.handled.filter(r => r.partition === id).map(r => r.offset + 1)))
  const wish = caller.finalWish
  sim.check('unread', wish === 'running' ? sim.unhandled : 0, none)
  sim.check('uncommitted', wish === 'running' ? ends.filter((end, id) => end > sim.committed[id]!).length : 0, none)
  sim.check('unwanted', wish === 'ended' ? sim.handled.length - handledBefore + sim.members : 0, none)
  sim.check('extraMembers', Math.max(0, sim.members - 1), none)
  await sim.time(caller.act(['disconnect']), 15_000)
  const requests = service.requests.length
  await sleep(20_000)
  sim.check('pendingCalls', caller.pending.length, none)
  sim.check('leftovers', sim.openSockets + service.process.timers.size + service.requests.length - requests, none)
}

/** Takes the steps of a plan, and keeps track of what the service may expect after them. */
class Caller {
  readonly service: Service
  readonly pending: Call[] = []
  /** What the service has last asked for, or `running` if kafkajs has scheduled a restart since. */
  private wish: 'running' | 'ended' = 'ended'
  private steps: Plan['steps']
  private isFailing = false
  /** While STOP is being emitted: the calls that its listeners have made. */
  private callsAtStop: Call[] | undefined
  /** How many crashes kafkajs had logged when the wish last changed to `ended`. */
  private crashesBefore = 0
  /** How many starts kafkajs had logged at the last STOP. */
  private startsAtStop = 0
  /** True if kafkajs has scheduled two restarts at once. It keeps only the later timer, so no stop cancels the first. */
  private hasOrphanedRestart = false
  private outageBeganAt = Number.NEGATIVE_INFINITY

  constructor(
    private readonly sim: Testbed,
    private readonly plan: Plan,
  ) {
    this.steps = plan.steps
    const restartOnFailure = async () => {
      this.trigger('restartOnFailure')
      if (plan.decisionMs) await sleep(plan.decisionMs)
      return true
    }
    this.service = sim.service({ ...quick, retry: { retries: 1, initialRetryTime: 300, restartOnFailure } })
  }

  start(): void {
    this.service.on('CRASH', () => (this.isFailing = false))
    this.service.on('STOP', () => this.stopped())
    for (const on of triggers)
      if (on !== 'start' && on !== 'restartOnFailure') this.service.on(on, () => this.trigger(on))
    this.service.on('CRASH', ({ restart }) => restart && this.restarting())
    void this.act(['run'])
    this.trigger('start')
  }

  finish(): void {
    this.steps = []
    this.isFailing = false
  }

  private trigger(event: Plan['steps'][number]['on']): void {
    const due = this.steps.filter(({ on }) => on === event)
    this.steps = this.steps.filter(({ on }) => on !== event)
    if (event === 'STOP') this.callsAtStop = []
    for (const { afterMs, actions } of due)
      if (afterMs) setTimeout(() => this.act(actions), afterMs)
      else void this.act(actions)
    if (event === 'STOP') this.callsAtStop = undefined
  }

  async act(actions: Action[]): Promise<void> {
    for (const action of actions) {
      this.sim.log(`the service: ${action}`)
      if (action === 'fail') this.isFailing = true
      else if (action !== 'outage') {
        this.pending.push(action)
        await outcome(this.call(action))
        this.pending.splice(this.pending.indexOf(action), 1)
      } else if (this.sim.cluster.broker(1).up) {
        this.outageBeganAt = this.sim.now
        await this.sim.outage(3000)
      }
    }
  }

  /** docs/guarantees.md admits that a stop in an outage gives its last commit up. That holds until a commit succeeds. */
  private stopped(): void {
    const { recorder } = this.sim
    this.startsAtStop = this.logged(/^Starting$/).length
    const committedAt = recorder.log.findLast(({ type }) => type === 'commit')?.at ?? 0
    if (committedAt < this.outageBeganAt)
      recorder.add({ type: 'expelled', member: this.service.name, excuse: 'stop in an outage' })
  }

  /** Called after the last CRASH listener of a crash with a restart. kafkajs schedules that restart next. */
  private restarting(): void {
    this.hasOrphanedRestart ||= this.logged(/^(Restarting|Starting$|Stopped$)/)
      .at(-1)!
      .startsWith('Restarting')
    if (this.hasStoppedInVain) this.wish = 'running'
  }

  /** What the service may expect once all its calls and kafkajs' restarts are over. */
  get finalWish(): 'running' | 'ended' {
    const hasStarted = this.logged(/^(Starting|Stopped)$/).at(-1) === 'Starting'
    return this.hasOrphanedRestart && hasStarted ? 'running' : this.wish
  }

  private call(call: Call): Promise<void> {
    const { consumer } = this.service
    this.callsAtStop?.push(call)
    if (call === 'subscribe') return consumer.subscribe({ topic, fromBeginning: true })
    if (call === 'run') return this.run()
    // kafkajs merges a stop with the one that is emitting STOP, so a run that a listener has just begun goes on.
    if (this.callsAtStop?.includes('run')) return consumer[call]()
    if (call === 'connect') return consumer.connect()
    if (this.wish === 'running') this.crashesBefore = this.logged(/^Crash: /).length
    this.wish = 'ended'
    return consumer[call]()
  }

  /** At CRASH: whether the service's stops have all begun after that crash, and have ended by now. */
  private get hasStoppedInVain(): boolean {
    // A run that began after the last STOP is still stopping, and the end of that stop will cancel the restart.
    const isStopped = this.logged(/^Starting$/).length === this.startsAtStop
    return isStopped && this.crashesBefore >= this.service.emitted('CRASH').length
  }

  private logged(pattern: RegExp): string[] {
    return this.service.lines.map(({ message }) => message).filter(message => pattern.test(message))
  }

  private run(): Promise<void> {
    const { service, plan } = this
    const { autoCommit = true, handlerMs } = plan
    const running = service.run({
      autoCommit,
      eachMessage: async payload => {
        if (handlerMs) await sleep(handlerMs)
        if (this.isFailing) throw new Error('the database is down')
        if (!autoCommit) await service.consumer.commitOffsets([after(payload)])
      },
    })
    // kafkajs refuses run() with a warning until a pending stop has finished.
    const isRefused = /already running/.test(service.lines.at(-1)?.message ?? '')
    if (!isRefused || !this.pending.some(call => call === 'stop' || call === 'disconnect')) this.wish = 'running'
    return running
  }
}
