// The files in ../scenarios: `{ about, seed?, variations?, config, steps }`. README.md describes the format.
import { readdirSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { fileURLToPath } from 'node:url'
import { createRandom, mix } from '../runtime/random.mjs'

const folder = fileURLToPath(new URL('../scenarios/', import.meta.url))

/** The settings that a file's `config` may omit. Times are in ms. */
export const defaults = {
  durationMs: 12_000,
  brokers: 1,
  topics: [['t0', 4]],
  racks: 0,
  initialDelay: 0, // group.initial.rebalance.delay.ms
  latency: [0.5, 1], // minimum and maximum, one way
  producedEveryMs: 500, // to each partition
  assigner: 'cooperative',
  options: {}, // of the assignor
  sessionTimeout: 10_000,
  rebalanceTimeout: 10_000,
  heartbeatInterval: 500,
  maxWait: 500,
  metadataMaxAge: 300_000,
  retries: 5,
  each: 'message', // or 'batch'
  autoCommit: true,
  autoCommitInterval: null,
  autoCommitThreshold: null,
  autoResolve: true,
  concurrency: 1,
  commitsUncommitted: false, // eachBatch commits uncommittedOffsets(), not only its own partition
  commitsIfNecessary: false, // eachBatch calls only commitOffsetsIfNecessary(), without an argument
  transactions: false, // eachBatch commits in transactions; 'elsewhere': with a producer of another Kafka instance
  handlerMs: 5,
  slowProbability: 0, // that a record takes `slowMs`
  slowMs: 0,
  callbacks: false, // onPartitionsAssigned, -Revoked and -Lost are set, and take `callbackMs`
  callbackMs: 1,
  seeksBack: false, // onPartitionsAssigned seeks three records back
  stopsOnCrash: false, // the CRASH listener calls disconnect()
  cost: null, // CPU time of each event: see `Process`
}

export const savedFiles = () => readdirSync(folder).map(file => folder + file)

/** Returns one scenario for each of the file's variations. */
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

/** Expands a step into `times` copies, `everyMs` apart. Members that the copies start get consecutive numbers. */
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
