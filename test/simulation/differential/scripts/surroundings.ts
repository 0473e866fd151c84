// Tests of what surrounds a service: options that come from unset environment variables, and kafkajs' own variables.
import { inspect } from 'node:util'
import type { logCreator } from 'kafkajs'
import type { RunOptions, ServiceOptions } from '../../driver/service'
import { atMost, sleep } from '../helpers'
import type { Expected, Script, Scripts } from '../script'
import type { Testbed } from '../testbed'

/** Reads a backlog and a later record, and disconnects. Where stock kafkajs does not manage, the package may. */
async function consume(sim: Testbed, options: ServiceOptions, run: RunOptions = {}) {
  sim.fill(2, { batches: 2 })
  const started = Promise.resolve().then(() => sim.start(run, options))
  const error = await Promise.race([started.then(() => '', String), sleep(20_000).then(() => '')])
  await sleep(1000)
  sim.send()
  await sim.until(() => sim.committed[0] === 5, 3000)
  const { consumer } = sim.services[0] ?? {}
  const crashes = sim.crashes
  const stalls = Number(!error && crashes === 0 && sim.handled.length === 0)
  await sim.time(consumer?.disconnect() ?? sleep(0), 10_000)
  const uncommitted = sim.sent - sim.committed.reduce((sum, offset) => sum + Math.max(0, offset), 0)
  return { error, crashes, stalls, unread: sim.unhandled, uncommitted }
}

const noWorse = { crashes: atMost(1), stalls: atMost(1), unread: atMost(1), uncommitted: atMost(1) }
const cluster = { partitions: 2, latency: 5 }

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

const withOption = (place: string, option: object): Script => ({
  cluster,
  run: sim =>
    consume(
      sim,
      { client: { client: option }, consumer: option, retry: { retry: option } }[place] ?? {},
      place === 'run' ? option : {},
    ),
  expect: noWorse,
})

/** Formats each entry as kafkajs' console logger does. */
const asJson: logCreator = () => entry => void JSON.stringify(entry.log)

const withVariables = (variables: Record<string, string>): Script => ({
  cluster,
  async run(sim) {
    Object.assign(process.env, variables)
    try {
      return await consume(sim, { client: { logCreator: asJson } })
    } finally {
      for (const name of Object.keys(variables)) delete process.env[name]
    }
  },
  expect: { crashes: 0, unread: 0, uncommitted: 0 },
})

const isRefused = (field: string, options: ServiceOptions, run?: RunOptions): Script => ({
  async run(sim) {
    const error = await sim.start(run, options).catch(error => error)
    return { code: error.code, field: error.field }
  },
  expect: { code: 'STICKY_ERR_INVALID_OPTION', field },
  stockFails: true,
})

/** With kafkajs' own consume loop, the records, events and heartbeats must be exactly those of stock kafkajs. */
const plansOnly = (options: ServiceOptions, expect: Expected): Script => ({
  cluster,
  async run(sim) {
    const figures = await consume(sim, options, { eachMessage: () => sleep(200) })
    const [service] = sim.services
    const events = service!.events.map(({ type }) => type)
    const warnings = service!.lines.filter(({ label }) => label === 'WARN').length
    return { ...figures, offsets: sim.offsets, events, heartbeats: service!.sent('Heartbeat').length, warnings }
  },
  expect: { unread: 0, ...expect },
})

const scripts: Scripts = {
  'records are consumed with KAFKAJS_LOG_LEVEL=debug': withVariables({ KAFKAJS_LOG_LEVEL: 'debug' }),
  'records are consumed while kafkajs logs its protocol buffers': withVariables({
    KAFKAJS_LOG_LEVEL: 'debug',
    KAFKAJS_DEBUG_PROTOCOL_BUFFERS: '1',
    KAFKAJS_DEBUG_EXTENDED_PROTOCOL_BUFFERS: '1',
  }),
  'run() fails at once with partitionsConsumedConcurrently 0': isRefused(
    'partitionsConsumedConcurrently',
    {},
    { partitionsConsumedConcurrently: 0 },
  ),
  'run() fails at once with sessionTimeout NaN': isRefused('sessionTimeout', { sessionTimeout: Number.NaN }),
  'with the option plansOnly, all is as with stock kafkajs, and no warning is logged': plansOnly(
    { assignor: { plansOnly: true } },
    { warnings: 0 },
  ),
  'with KAFKAJS_STICKY_ASSIGNOR_PLANS_ONLY, all is as with stock kafkajs': plansOnly(
    { plansOnly: true },
    { warnings: atMost(0, 1) },
  ),
  'records are consumed with maxBytesPerPartition 0': {
    run: sim => consume(sim, { maxBytesPerPartition: 0 }),
    expect: { unread: 0 },
  },
}
for (const [place, examples] of Object.entries(options))
  for (const [name, example] of Object.entries(examples))
    for (const value of [String(example), Number.NaN, '', null, undefined])
      if (name !== 'sessionTimeout' || !Number.isNaN(value))
        scripts[`the ${place} option ${name}: ${inspect(value)} works no worse than with stock`] = withOption(place, {
          [name]: value,
        })
export default scripts
