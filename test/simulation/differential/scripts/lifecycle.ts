// Tests of calls that overlap with a stop, and of what a consumer needs from its service in order to connect.
import type { Socket } from 'node:net'
import type { ISocketFactoryArgs, KafkaConfig } from 'kafkajs'
import { type Plan, play } from '../calls'
import { asStock, below, fail, forever, outcome, quick, sasl, sleep, topic } from '../helpers'
import type { Script, Scripts } from '../script'
import type { Setup, Testbed } from '../testbed'

/** Builds a test in which the service stops its consumer, and has one STOP listener for each list of actions. */
function stops(listeners: Plan['steps'][number]['actions'][], setup?: Setup): Script {
  const steps: Plan['steps'] = [{ on: 'start', afterMs: 1000, actions: ['stop'] }]
  for (const actions of listeners) steps.push({ on: 'STOP', actions })
  return testbed => play(testbed({ partitions: 2, ...setup }), { steps })
}

function authenticatesSlowly(ms: number, by: 'broker' | 'provider' = 'broker'): Script {
  return async testbed => {
    const sim = testbed({ records: 1 })
    const oauthBearerProvider = () => sleep(ms).then(() => ({ value: 'token' }))
    const client: Partial<KafkaConfig> = {
      sasl: by === 'broker' ? sasl : { mechanism: 'oauthbearer', oauthBearerProvider },
    }
    const service = sim.service({ client })
    service.onRequest = (api, link) => api === 'SaslAuthenticate' && by === 'broker' && sim.delayResponse(link, ms)
    await service.start()
    await sim.until(() => sim.committed[0] === 1, 120_000)
    sim.expect({ offsets: [0], crashes: 0 })
  }
}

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
 * has just crashed, so that its `connect()` needs the function too.
 */
function failsInOutage(name: string, fault: string, isRestarting: boolean): Script {
  return async testbed => {
    const sim = testbed({ difference: 'broker failures' })
    let isOutage = false
    // The faults break the functions' types on purpose.
    const during: During =
      usual =>
      (...args) =>
        isOutage ? (faults[fault]!() as never) : usual(...args)
    const service = sim.service({ ...quick, retry: { retries: 1 }, client: functions[name]!(during, sim) })
    await service.start({ eachMessage: () => isRestarting && sim.crashes === 0 && fail('no database') })
    sim.send()
    await sim.until(() => sim.committed[0] === 1 || sim.crashes > 0)
    isOutage = true
    await sim.outage(20_000)
    await sleep(20_000)
    isOutage = false
    sim.send()
    sim.check('ms', await sim.timeUntil(() => sim.committed[0] === 2), below(15_000))
    sim.check('crashes', sim.crashes, below(isRestarting ? 10 : 1))
    sim.check('warnings', service.lines.filter(({ event }) => event === 'cannot-connect').length, 1)
  }
}

const scripts: Scripts = {
  'run() after stop() reads a further topic, and partitions that were added meanwhile': async testbed => {
    const sim = testbed({ brokers: 3, records: 1 })
    const service = await sim.start()
    await sleep(1000)
    await service.consumer.stop()
    sim.createTopic('payments', 3)
    sim.createTopic(topic, 3)
    await sleep(1000)
    for (const { topic, id } of sim.cluster.partitions) sim.cluster.produce(topic, id, 1)
    await service.consumer.subscribe({ topic: 'payments', fromBeginning: true })
    await service.run()
    await sleep(1000)
    sim.expect({ handled: 7, crashes: 0 })
  },
  'a STOP listener that awaits run() and then disconnects ends the consumer': stops([['run', 'disconnect']]),
  "stop() in a STOP listener does not end another listener's run()": stops([['run'], ['stop']]),
  "disconnect() in a STOP listener does not crash another listener's run()": stops([['run'], ['disconnect']], {
    stockFails: true,
  }),

  'a consumer starts although every authentication takes 6 s': authenticatesSlowly(6000),
  'a consumer starts although every authentication takes 12 s': authenticatesSlowly(12_000),
  'a consumer starts although every token takes 12 s': authenticatesSlowly(12_000, 'provider'),

  'subscribe() waits for a broker that takes 8 s for metadata': async testbed => {
    const sim = testbed()
    const service = sim.service()
    service.onRequest = (api, link) => api === 'Metadata' && sim.network.cuts.set(link.process.name, sim.now + 8000)
    sim.check('subscribe', await outcome(service.subscribe()), 'resolves')
  },

  'connect() after disconnect() begins at the address that has worked, and needs no retry': async testbed => {
    const sim = testbed()
    const { host, port } = sim.cluster.broker(1)
    const client = { brokers: [`${host}:${port}`, 'retired:9092'], retry: { retries: 0 } }
    const { consumer } = sim.service({ client })
    await consumer.connect().then(() => consumer.disconnect())
    sim.check('connect', await outcome(consumer.connect()), 'resolves')
  },

  'connect() fails at once if brokers() returns an empty list from the start': async testbed => {
    const sim = testbed()
    const { consumer } = sim.service({ client: { brokers: () => [] } })
    sim.check('error', await consumer.connect().catch(String), asStock)
    sim.check('ms', sim.now, 0)
  },
}
for (const name of Object.keys(functions))
  for (const fault of Object.keys(faults)) {
    scripts[`an outage is waited out and logged if ${name} ${fault}`] = failsInOutage(name, fault, false)
    scripts[`a restart in an outage is waited out and logged if ${name} ${fault}`] = failsInOutage(name, fault, true)
  }
export default scripts
