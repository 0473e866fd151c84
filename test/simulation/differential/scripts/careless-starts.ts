// Tests of services that do not await the calls with which they start.
import { playStart, type Start } from '../careless-starts'
import { asStock, atMost, outcome, range, sleep, topic } from '../helpers'
import type { Script, Scripts } from '../script'
import type { Setup } from '../testbed'

const flawless = { unread: 0, crashes: 0, failedCalls: 0, membersLeft: 0, socketsLeft: 0 }
const starts =
  (start: Start, setup: Setup = {}, expected = flawless): Script =>
  testbed =>
    playStart(testbed(setup), start, expected)

const nothingAwaited: Start['steps'] = [['connect'], ['subscribe'], ['subscribeToOther'], ['run']]
const connectNotAwaited: Start['steps'] = [['connect'], ['subscribe', 'result'], ['run', 'result']]
const onlyConnectFails = { ...flawless, failedCalls: 1 }

export default {
  'a service that awaits neither connect() nor subscribe() reads its records': testbed => {
    const sim = testbed({ brokers: 3 })
    const playing = playStart(sim, { steps: nothingAwaited }, flawless)
    // A second seed broker would be still connecting when the first is ready.
    sim.services[0]!.onRequest = (api, link) =>
      api === 'ApiVersions' && link.server?.id === 2 && sim.delayResponse(link, 10)
    return playing
  },
  'a service that does not await connect() has no socket left after disconnect()': starts({ steps: connectNotAwaited }),
  'a service that awaits nothing starts with a slow brokers function': starts(
    { steps: nothingAwaited, brokers: 'slow' },
    { stockFails: true },
  ),
  'subscribe() succeeds when the brokers function fails a connect() that is not awaited': starts(
    { steps: connectNotAwaited, brokers: 'sync', failsFirst: 'brokers' },
    {},
    onlyConnectFails,
  ),
  'no call fails when the brokers function fails once in a start that awaits nothing': starts(
    { steps: nothingAwaited, brokers: 'async', failsFirst: 'brokers' },
    { stockFails: true },
  ),
  'connect() succeeds just after a disconnect() that is not awaited': starts(
    { steps: [['connect', { ms: 5 }], ['disconnect'], ['connect', 'result'], ['subscribe', 'result'], ['run']] },
    { latency: 10 },
  ),
  'connect() gets past a dead address just after a disconnect() that is not awaited': starts({
    steps: [['connect'], ['disconnect'], ['connect'], ['subscribe'], ['run']],
    brokers: 'async',
    failsFirst: 'address',
    fallback: 'custom-assigner',
  }),
  'two calls that are not awaited do not keep skipping the one address that works': testbed => {
    const sim = testbed({ latency: 10, stockFails: true })
    // Whether the two calls get in step depends on their backoffs.
    sim.clock.random = () => 0.1
    const steps: Start['steps'] = [['connect'], ['subscribeToPattern'], ['disconnect']]
    return playStart(sim, { steps, brokers: 'async', failsFirst: 'address' }, flawless)
  },
  'a subscription to a pattern that is not awaited leaves no socket after disconnect()': starts(
    { steps: [['connect'], ['subscribeToPattern'], ['disconnect']] },
    { stockFails: true },
  ),
  "kafkajs' own loop leaves no socket if it was run just after a disconnect() that is not awaited": starts(
    {
      steps: [['disconnect'], ['connect'], ['subscribeToPattern'], ['subscribe'], ['run']],
      fallback: 'custom-assigner',
    },
    { brokers: 3 },
  ),

  'calls that are not awaited report an outage as soon as with stock, and their retries do not add up':
    async testbed => {
      const sim = testbed()
      // Both runs get the same backoffs.
      sim.clock.random = () => 0.5
      void sim.outage(120_000)
      const { consumer } = sim.service()
      const calls = [consumer.connect(), ...range(4).map(() => consumer.subscribe({ topic: new RegExp(topic) }))]
      const [first, all] = [sim.time(outcome(Promise.all(calls))), sim.time(Promise.allSettled(calls))]
      sim.check('ms until the first has failed', await first, atMost(1.1))
      // Those that have joined the first call's attempt share one of their own.
      sim.check('ms until all have failed', await all, atMost(2.1))
    },

  'a later subscribe() outlasts an outage that fails a connect() which is not awaited': async testbed => {
    const sim = testbed()
    sim.clock.random = () => 0.5
    void sim.outage(11_000)
    const { consumer } = sim.service()
    const calls = [consumer.connect(), sleep(5000).then(() => consumer.subscribe({ topic }))]
    sim.check('outcomes', await Promise.all(calls.map(outcome)), ['rejects', 'resolves'])
  },

  'two subscriptions to a missing topic both fail when the first is not awaited': async testbed => {
    const sim = testbed()
    const { consumer } = sim.service({ allowAutoTopicCreation: false })
    await consumer.connect()
    sim.check(
      'outcomes',
      await Promise.all(range(2).map(() => outcome(consumer.subscribe({ topic: 'missing' })))),
      asStock,
    )
  },
} satisfies Scripts
