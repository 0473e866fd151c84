// @ts-nocheck
// Loads the saved regression scenarios from the JSON files in test/simulation/scenarios/. test/simulation/README.md describes their format.
import { readdirSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { createRandom, mix } from '../runtime/random'

const folder = `${__dirname}/../scenarios/`

/** The default for each setting that the `config` of a saved scenario omits. Times are in ms. */
export const defaults = {
  durationMs: 12_000,
  brokers: 1,
  topics: [['t0', 4]],
  racks: 0,
  initialDelay: 0, // the broker setting group.initial.rebalance.delay.ms
  latency: [0.5, 1], // the minimum and maximum one-way network latency
  producedEveryMs: 500, // the approximate interval between two batches produced to one partition
  assigner: 'cooperative',
  options: {}, // passed to the assignor factory, for example to cooperativeStickyAssignor()
  sessionTimeout: 10_000,
  rebalanceTimeout: 10_000,
  heartbeatInterval: 500,
  maxWait: 500,
  metadataMaxAge: 300_000,
  retries: 5,
  each: 'message', // the handler: 'message' for eachMessage, 'batch' for eachBatch
  autoCommit: true,
  autoCommitInterval: null,
  autoCommitThreshold: null,
  autoResolve: true,
  concurrency: 1,
  commitsUncommitted: false, // if true, eachBatch commits all of uncommittedOffsets() instead of only its partition
  commitsIfNecessary: false, // if true, eachBatch commits only by commitOffsetsIfNecessary() without an argument
  // If true, eachBatch commits its offsets in a producer's transaction. 'elsewhere' does so too, but with a producer that was
  // created from another `Kafka` instance than the consumer.
  transactions: false,
  handlerMs: 5,
  slowProbability: 0, // the probability that handling a record takes `slowMs` instead of about `handlerMs`
  slowMs: 0,
  callbacks: false, // if true, members have onPartitionsAssigned, -Revoked and -Lost callbacks that take `callbackMs`
  callbackMs: 1,
  seeksBack: false, // if true, onPartitionsAssigned seeks to three records before the committed offset
  stopsOnCrash: false, // if true, each member calls disconnect() in its listener for kafkajs' CRASH event
  cost: null, // simulated CPU time of the members, as `[usual, rare]`: see `Process.cost` in runtime/clock.ts
}

export const savedFiles = () => readdirSync(folder).map(file => folder + file)

/** Loads `variations` versions of a scenario, each with its own seed. A step is delayed at random by up to its `within` ms. */
export function loadScenarios(file) {
  const { seed = 1, variations = 1, config, steps } = JSON.parse(readFileSync(file, 'utf8'))
  return Array.from({ length: variations }, (_, i) => {
    const { between } = createRandom(mix(seed + i, 8))
    const timed = steps
      .flatMap(repeat)
      .map(({ within = 0, ...step }) => ({ ...step, at: step.at + Math.round(between(0, within)) }))
      .sort((a, b) => a.at - b.at)
    return { name: basename(file, '.json'), seed: seed + i, config: { ...defaults, ...config }, steps: timed }
  })
}

/**
 * Expands a step into `times` copies that are `everyMs` apart. If the step starts a member, the number of the new member (`who`
 * in a `start` step, `as` in others) goes up by one with each copy.
 */
function repeat({ times = 1, everyMs = 10, ...step }) {
  const key = step.do === 'start' ? 'who' : 'as'
  return Array.from({ length: times }, (_, i) => ({
    ...step,
    at: step.at + i * everyMs,
    ...(key in step && { [key]: step[key] + i }),
  }))
}

export function toFile({ seed, config, steps }) {
  const differs = ([key, value]) => JSON.stringify(value) !== JSON.stringify(defaults[key])
  return { about: '', seed, config: Object.fromEntries(Object.entries(config).filter(differs)), steps }
}
