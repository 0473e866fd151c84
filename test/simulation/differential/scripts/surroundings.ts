// Tests of what surrounds a service: options from unset environment variables, kafkajs' own variables, and the clock.
import { inspect } from 'node:util'
import type { logCreator } from 'kafkajs'
import type { RunOptions, ServiceOptions } from '../../driver/service'
import { asStock, atMost, below, type Expected, quick, sleep, sum } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

/** Reads a backlog and a later record, and disconnects. Nothing of that may go worse than with stock kafkajs. */
async function consume(sim: Testbed, options: ServiceOptions, run: RunOptions = {}) {
  sim.fill(2, { batches: 2 })
  const started = Promise.resolve().then(() => sim.start(run, options))
  const error = await Promise.race([started.then(() => '', String), sleep(20_000).then(() => '')])
  await sleep(1000)
  sim.send()
  // Some options stop a consumer from reading or committing. The figures below compare that with stock kafkajs.
  await sim.timeUntil(() => sim.committed[0] === 5, 3000)
  // Otherwise the stop would race with the next Fetch.
  await sleep(100)
  sim.check('error', error, asStock)
  sim.expect({ crashes: atMost(1) })
  sim.check('stalls', Number(!error && sim.crashes === 0 && sim.handled.length === 0), atMost(1))
  await sim.time(sim.services[0]?.consumer.disconnect() ?? sleep(0), 10_000)
  sim.expect({ unhandled: atMost(1) })
  sim.check('uncommitted', sim.sent - sum(sim.committed.map(offset => Math.max(0, offset))), atMost(1))
}

const cluster = { partitions: 2, latency: 5 }
const frozen = Object.freeze({})

/** Each option, with a value that a service might set. The tests pass that as a string. */
const options = {
  client: {
    connectionTimeout: 3000,
    authenticationTimeout: 3000,
    reauthenticationThreshold: 3000,
    requestTimeout: 20_000,
    enforceRequestTimeout: false,
    logLevel: 2,
  },
  consumer: {
    sessionTimeout: 45_000,
    rebalanceTimeout: 90_000,
    heartbeatInterval: 1000,
    metadataMaxAge: 60_000,
    maxBytesPerPartition: 1000,
    minBytes: 1,
    maxBytes: 10_000,
    maxWaitTimeInMs: 100,
    maxInFlightRequests: 1,
    allowAutoTopicCreation: false,
    readUncommitted: false,
    rackId: 'a',
    fromBeginning: false,
  },
  retry: { retries: 3, initialRetryTime: 100, maxRetryTime: 1000, factor: 0.2, multiplier: 2, restartOnFailure: true },
  run: {
    autoCommit: false,
    autoCommitInterval: 5000,
    autoCommitThreshold: 2,
    eachBatchAutoResolve: false,
    partitionsConsumedConcurrently: 2,
  },
}

function withOption(place: string, option: object): Script {
  const options = { client: { client: option }, consumer: option, retry: { retry: option } }[place] ?? {}
  return testbed => consume(testbed(cluster), options, place === 'run' ? option : {})
}

/** Formats each entry as kafkajs' console logger does. */
const asJson: logCreator = () => entry => void JSON.stringify(entry.log)

function consumesAll(options: ServiceOptions, variables: Record<string, string> = {}): Script {
  return async testbed => {
    const sim = testbed(cluster)
    Object.assign(process.env, variables)
    await consume(sim, options).finally(() => {
      for (const name of Object.keys(variables)) delete process.env[name]
    })
    sim.expect({ crashes: 0, unhandled: 0, committed: [5, 4] })
  }
}
const withVariables = (variables: Record<string, string>) => consumesAll({ client: { logCreator: asJson } }, variables)

function isRefused(field: string, value: number): Script {
  return async testbed => {
    const sim = testbed({ stockFails: true })
    const error = await sim.start({ [field]: value }, { [field]: value }).catch(error => error)
    sim.check('error', [error.code, error.field], ['STICKY_ERR_INVALID_OPTION', field])
  }
}

/** With kafkajs' own consume loop, the records, events and heartbeats must be exactly those of stock kafkajs. */
function behavesAsStock(options: ServiceOptions, warnings: Expected): Script {
  return async testbed => {
    const sim = testbed(cluster)
    await consume(sim, options, { eachMessage: () => sleep(200) })
    const service = sim.services[0]!
    const events = service.events.map(({ type }) => type)
    sim.check('seen', { events, heartbeats: service.sent('Heartbeat').length }, asStock)
    sim.check('warnings', service.lines.filter(({ label }) => label === 'WARN').length, warnings)
    sim.expect({ unhandled: 0, offsets: asStock, committed: asStock })
  }
}

const hourMs = 3_600_000

const scripts: Scripts = {
  'no record waits after a jump of the wall clock': async testbed => {
    const sim = testbed()
    const delays: number[] = []
    let sentAt = 0
    const service = sim.service()
    service.process.run(() => service.start({ eachMessage: () => delays.push(sim.now - sentAt) }))
    for (const hours of [1, 2, -1, 3, 4]) {
      await sleep(7300)
      service.process.clockOffsetMs = hours * hourMs
      sentAt = sim.now
      sim.send()
    }
    await sleep(7300)
    sim.check('waitMs', Math.max(...delays), below(100))
    sim.expect({ unhandled: 0 })
  },

  'a stop right after a jump of the wall clock loses no partition': withoutStock(async testbed => {
    const sim = testbed()
    const calls: string[] = []
    const assignor = { onPartitionsRevoked: () => calls.push('revoked'), onPartitionsLost: () => calls.push('lost') }
    const service = sim.service({ assignor })
    service.process.run(() => service.start())
    await sleep(7300)
    service.process.clockOffsetMs = hourMs
    service.process.run(() => service.consumer.disconnect())
    await sleep(5000)
    sim.check('calls', calls, ['revoked'])
  }),

  'a member whose wall clock is set back still notices that its session is over': async testbed => {
    const sim = testbed({ brokers: 2 })
    sim.cluster.moveLeader(sim.partition(), 2)
    sim.stream(100)
    let calledAt = 0
    const service = sim.service(quick)
    service.process.run(() => service.start({ eachMessage: () => (calledAt = sim.now) }))
    await sleep(5000)
    service.process.clockOffsetMs = -hourMs
    sim.network.cuts.set('m0-b1', 30_000)
    await sleep(20_000)
    sim.check('goesOnMs', calledAt - 5000, below(quick.sessionTimeout + 100))
  },

  'records are consumed with KAFKAJS_LOG_LEVEL=debug': withVariables({ KAFKAJS_LOG_LEVEL: 'debug' }),
  'records are consumed while kafkajs logs its protocol buffers': withVariables({
    KAFKAJS_LOG_LEVEL: 'debug',
    KAFKAJS_DEBUG_PROTOCOL_BUFFERS: '1',
    KAFKAJS_DEBUG_EXTENDED_PROTOCOL_BUFFERS: '1',
  }),
  'records are consumed with maxBytesPerPartition 0': consumesAll({ maxBytesPerPartition: 0 }),
  'run() fails at once with partitionsConsumedConcurrently 0': isRefused('partitionsConsumedConcurrently', 0),
  'run() fails at once with sessionTimeout NaN': isRefused('sessionTimeout', Number.NaN),
  'with the option keepKafkaJSLoop, all is as with stock, without a warning': behavesAsStock(
    { assignor: { keepKafkaJSLoop: true } },
    0,
  ),
  'with KAFKAJS_STICKY_ASSIGNOR_KEEP_KAFKAJS_LOOP, all is as with stock': behavesAsStock(
    { keepKafkaJSLoop: true },
    atMost(0, 1),
  ),
  'the options of a service may be frozen': consumesAll({ client: { retry: frozen }, retry: frozen, assignor: frozen }),
}
for (const [place, examples] of Object.entries(options))
  for (const [name, example] of Object.entries(examples))
    for (const value of [String(example), Number.NaN, '', null, undefined])
      if (name !== 'sessionTimeout' || !Number.isNaN(value))
        scripts[`the ${place} option ${name}: ${inspect(value)} is no worse than in stock`] = withOption(place, {
          [name]: value,
        })
export default scripts
