// Tests of calls that overlap with a crash, and of what a consumer needs from its service in order to connect.
import type { Socket } from 'node:net'
import type { ISocketFactoryArgs, KafkaConfig } from 'kafkajs'
import { flawless, type Plan, play } from '../calls'
import { below, forever, outcome, quick, sleep } from '../helpers'
import type { Script, Scripts } from '../script'
import type { Testbed } from '../testbed'

const crashes = (step: Plan['steps'][number], plan?: Partial<Plan>): Script => ({
  cluster: { partitions: 2 },
  run: sim => play(sim, { ...plan, steps: [{ on: 'start', afterMs: 1000, actions: ['fail'] }, step] }),
  expect: flawless,
})

const sasl = { mechanism: 'plain', username: 'alice', password: 'secret' } as const

const signsInSlowly = (ms: number, count: number, by: 'broker' | 'provider' = 'broker'): Script => ({
  async run(sim) {
    sim.fill(1)
    const oauthBearerProvider = () => sleep(ms).then(() => ({ value: 'token' }))
    const service = sim.service({
      client: { sasl: by === 'broker' ? sasl : { mechanism: 'oauthbearer', oauthBearerProvider } },
    })
    let left = by === 'broker' ? count : 0
    service.onRequest = (api, link) => api === 'SaslAuthenticate' && left-- > 0 && sim.delayResponse(link, ms)
    await service.start()
    await sim.until(() => sim.committed[0] === 1, 120_000)
    return { offsets: sim.offsets, crashes: sim.crashes }
  },
  expect: { offsets: [0], crashes: 0 },
})

/** `during(usual)` returns a function that calls `usual`, except in the outage. */
type During = <Args extends unknown[], Result>(usual: (...args: Args) => Result) => (...args: Args) => Result
const functions: Record<string, (during: During, sim: Testbed) => Partial<KafkaConfig>> = {
  brokers: (during, sim) => ({ brokers: during(() => sim.cluster.brokers.map(({ host, port }) => `${host}:${port}`)) }),
  socketFactory: (during, sim) => {
    const connect = (args: ISocketFactoryArgs): unknown => sim.network.factory(sim.services[0]!.process)(args)
    // The simulated socket has only the part of net.Socket that kafkajs uses.
    return { socketFactory: during(args => connect(args) as Socket) }
  },
  oauthBearerProvider: during => ({
    sasl: { mechanism: 'oauthbearer', oauthBearerProvider: during(async () => ({ value: 'token' })) },
  }),
  authenticationProvider: during => ({
    sasl: { mechanism: 'custom', authenticationProvider: during(() => ({ async authenticate() {} })) },
  }),
}
const faults: Record<string, () => unknown> = {
  throws() {
    throw new TypeError('fetch failed')
  },
  'returns nothing': () => undefined,
  'returns an empty list': () => [],
  hangs: forever,
}

/**
 * The broker is down for 20 s, and a function of the service fails for 20 s more. With `isRestarting`, the consumer
 * has just crashed, so that kafkajs' own connections need the function too.
 */
const failsInOutage = (name: string, fault: string, isRestarting: boolean): Script => ({
  async run(sim) {
    let isOutage = false
    // The faults break the functions' types on purpose.
    const during: During =
      usual =>
      (...args) =>
        isOutage ? (faults[fault]!() as never) : usual(...args)
    const service = sim.service({ ...quick, retry: { retries: 1 }, client: functions[name]!(during, sim) })
    const eachMessage = () => isRestarting && sim.crashes === 0 && Promise.reject(new Error('no database'))
    await service.start({ eachMessage })
    sim.send()
    await sim.until(() => sim.committed[0] === 1 || sim.crashes > 0)
    isOutage = true
    await sim.outage(20_000)
    await sleep(20_000)
    isOutage = false
    sim.send()
    const ms = await sim.until(() => sim.committed[0] === 2)
    const warnings = service.lines.filter(({ event }) => event === 'cannot-connect').length
    return { ms, warnings }
  },
  expect: { ms: below(15_000), warnings: 1 },
  difference: 'broker failures',
})

const scripts: Scripts = {
  'a service that runs again at DISCONNECT has one member, and its commits count': crashes(
    { on: 'DISCONNECT', actions: ['run'] },
    { autoCommit: false },
  ),
  'a service that runs again at CRASH has one member, and its commits count': {
    ...crashes({ on: 'CRASH', afterMs: 100, actions: ['connect', 'subscribe', 'run'] }, { autoCommit: false }),
    stockFails: true,
  },
  'disconnect() while restartOnFailure decides ends the consumer': {
    ...crashes({ on: 'restartOnFailure', afterMs: 100, actions: ['disconnect'] }, { decisionMs: 1000 }),
    stockFails: true,
  },
  'disconnect() in a DISCONNECT listener ends a crashed consumer': {
    ...crashes({ on: 'DISCONNECT', actions: ['disconnect'] }),
    stockFails: true,
  },
  'disconnect() in a CRASH listener ends the consumer': {
    ...crashes({ on: 'CRASH', actions: ['disconnect'] }),
    stockFails: true,
  },
  'stop() while restartOnFailure decides ends the consumer': {
    ...crashes({ on: 'restartOnFailure', afterMs: 100, actions: ['stop'] }, { decisionMs: 1000 }),
    stockFails: true,
  },

  'a consumer starts although its first sign-in takes 6 s': signsInSlowly(6000, 1),
  'a consumer starts although every sign-in takes 6 s': signsInSlowly(6000, Number.POSITIVE_INFINITY),
  'a consumer starts although every sign-in takes 12 s': signsInSlowly(12_000, Number.POSITIVE_INFINITY),
  'a consumer starts although every token takes 12 s': signsInSlowly(12_000, Number.POSITIVE_INFINITY, 'provider'),
  'subscribe() waits for a broker that takes 8 s for metadata': {
    async run(sim) {
      const service = sim.service()
      service.onRequest = (api, link) => api === 'Metadata' && sim.network.cuts.set(link.process.name, sim.now + 8000)
      return { subscribe: await outcome(service.subscribe()) }
    },
    expect: { subscribe: 'resolves' },
  },
  'connect() fails at once if brokers() returns an empty list from the start': {
    async run(sim) {
      const { consumer } = sim.service({ client: { brokers: () => [] } })
      return { error: await consumer.connect().catch(String), ms: sim.now }
    },
    expect: { ms: 0 },
  },
}
for (const name of Object.keys(functions))
  for (const fault of Object.keys(faults)) {
    scripts[`an outage is waited out and logged if ${name} ${fault}`] = failsInOutage(name, fault, false)
    scripts[`a restart in an outage is waited out and logged if ${name} ${fault}`] = failsInOutage(name, fault, true)
  }
export default scripts
