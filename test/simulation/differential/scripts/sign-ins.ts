// What a service's calls do if a broker is mute, has just started or is down, and if signing in is slow or refused.
import type { SASLOptions } from 'kafkajs'
import { errors } from '../../kafka/protocol'
import { atMost, below, forever, outcome, sasl, sleep, topic } from '../helpers'
import { type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

const requestTimeout = 10_000

/** The port accepts connections, and never answers. */
const mute = (sim: Testbed, id: number) => Object.assign(sim.cluster.broker(id), { isSilent: true, isFrozen: true })

const tokenAfter = (wait: () => Promise<unknown>): SASLOptions => ({
  mechanism: 'oauthbearer',
  oauthBearerProvider: () => wait().then(() => ({ value: 'token' })),
})

const illegalSaslState = 34

/** `refuse` begins to refuse the consumer's requests. */
const crashesAfter = (refuse: (sim: Testbed) => unknown) =>
  withoutStock(async testbed => {
    const sim = testbed({ records: 1 })
    const pod = await sim.start({}, { client: { sasl }, retry: { retries: 5, restartOnFailure: async () => false } })
    await sleep(5000).then(() => refuse(sim))
    sim.check('msUntilCrash', await sim.timeUntil(() => sim.crashes > 0), below(20_000))
    sim.check('names SASL', /SASL/.test(pod.emitted('CRASH')[0]?.error.message ?? ''), true)
  })

export default {
  'sign-in: a start at a mute port fails as soon as with stock': async testbed => {
    const sim = testbed()
    mute(sim, 1)
    const started = outcome(sim.start({}, { client: { requestTimeout } }))
    sim.check('ms', await sim.time(started, 100_000), atMost(1, 1000))
    sim.check('outcome', await started, 'rejects')
  },
  'sign-in: a start goes on from a mute bootstrap broker to the next': withoutStock(async testbed => {
    const sim = testbed({ brokers: 2 })
    mute(sim, 1)
    const { consumer } = sim.service({ client: { requestTimeout } })
    sim.check('outcome', await outcome(consumer.connect()), 'resolves')
  }),
  'sign-in: with SASL, a start outlasts a broker that is mute for a while': async testbed => {
    const sim = testbed()
    const broker = mute(sim, 1)
    setTimeout(() => {
      broker.isSilent = broker.isFrozen = false
      sim.network.hostReturned(broker)
    }, 15_000)
    const { consumer } = sim.service({ client: { requestTimeout, sasl } })
    sim.check('outcome', await outcome(consumer.connect()), 'resolves')
  },
  'sign-in: a pattern is not matched with metadata without brokers': withoutStock(async testbed => {
    const sim = testbed({ records: 3 })
    const broker = sim.cluster.broker(1)
    const { image } = broker
    broker.image = { ...image, alive: [], topics: new Map() }
    setTimeout(() => (broker.image = image), 500)
    const pod = sim.service()
    await pod.consumer.connect()
    await pod.consumer.subscribe({ topics: [/^ord/], fromBeginning: true })
    await pod.run()
    await sleep(5000)
    sim.expect({ handled: 3 })
  }),
  'sign-in: describeGroup() before run() asks the known brokers if the bootstrap broker is down': async testbed => {
    const sim = testbed({ brokers: 3 })
    const seed = sim.cluster.brokers.find(({ id }) => id !== sim.cluster.coordinator)!
    const pod = sim.service({ client: { brokers: [`${seed.host}:${seed.port}`] } })
    await pod.subscribe()
    sim.cluster.stop(seed.id, { clean: true })
    await sleep(5000)
    sim.check('outcome', await outcome(pod.consumer.describeGroup()), 'resolves')
  },
  'sign-in: authenticationTimeout limits a subscribe() that waits for the sign-in of connect()': async testbed => {
    const sim = testbed()
    const { consumer } = sim.service({ client: { sasl: tokenAfter(forever), authenticationTimeout: 1000 } })
    void outcome(consumer.connect())
    await sleep(500)
    sim.check('ms', await sim.time(outcome(consumer.subscribe({ topics: [topic] }))), atMost(1, 500))
  },
  'sign-in: a token may take as long as authenticationTimeout allows': async testbed => {
    const sim = testbed()
    let delayMs = 0
    const pod = await sim.start(
      {},
      { client: { sasl: tokenAfter(() => sleep(delayMs)), authenticationTimeout: 30_000 } },
    )
    delayMs = 12_000
    await sim.outage(100)
    sim.send()
    await sim.until(() => sim.unhandled === 0, 200_000)
    sim.check('gave up', pod.hasLogged(/no result after/), false)
    sim.expect({ unhandled: 0 })
  },
  'sign-in: refused credentials crash a consumer that has no socket left': crashesAfter(sim => {
    sim.cluster.refusals.authentication = errors.saslAuthenticationFailed
    return sim.outage(100)
  }),
  'sign-in: a lasting ILLEGAL_SASL_STATE crashes a consumer': crashesAfter(
    sim => (sim.cluster.refusals.heartbeat = illegalSaslState),
  ),
  'sign-in: status() shows refused credentials while the consumer reads on': withoutStock(async testbed => {
    const sim = testbed()
    const pod = await sim.start({}, { client: { sasl }, metadataMaxAge: 70_000 })
    const refused = [pod.status!.credentialsRefused]
    const end = sim.stream(1000)
    for (const refusal of [errors.saslAuthenticationFailed, 0]) {
      sim.cluster.refusals.authentication = refusal
      await sleep(150_500)
      refused.push(pod.status!.credentialsRefused)
    }
    end()
    await sleep(1000)
    sim.check('refused', refused, [false, true, false])
    sim.expect({ unhandled: 0, crashes: 0 })
  }),
} satisfies Scripts
