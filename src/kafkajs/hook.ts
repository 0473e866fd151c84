import Module from 'node:module'
import { assume } from './assumptions'
import type { KafkaJSCluster, Modules, Runner } from './internals'

/** Runs the consumer in place of kafkajs' runner. Returns null to leave this run to kafkajs. */
export type Start = (runner: Runner, modules: Modules) => Promise<void> | null

/** The `Start` function of each consumer, keyed by the kafkajs cluster object that only this consumer uses. */
const starts = new WeakMap<object, Start>()
const hookedPrototypes = new WeakSet<object>()

/**
 * The one change to a class of kafkajs: wraps `Runner.prototype.start`, so that it calls `start` for the consumer of this
 * cluster. Other consumers run as before.
 *
 * @throws if that copy of kafkajs is not found, or is not as expected
 */
export function hookRunner(cluster: KafkaJSCluster, start: Start): void {
  const modules = peerModules(cluster) ?? loadedModules(cluster)
  if (!modules) throw new Error('the modules of kafkajs')
  assume({ modules })
  assume({ batch: new modules.Batch('', '0', { messages: [] }) })
  // The prototype is read from an instance, because some tracers replace the class with a wrapper.
  const prototype: Runner = Object.getPrototypeOf(new modules.Runner({ logger: cluster.rootLogger }))
  starts.set(cluster, start)
  if (hookedPrototypes.has(prototype)) return
  hookedPrototypes.add(prototype)
  const stockStart = prototype.start
  prototype.start = function (this: Runner) {
    return starts.get(this.consumerGroup?.cluster)?.(this, modules) ?? stockStart.call(this)
  }
}

/** Loads the modules from the kafkajs peer dependency. The paths are literals, so that bundlers follow them. */
function peerModules(cluster: KafkaJSCluster): Modules | undefined {
  try {
    if (!(cluster instanceof require('kafkajs/src/cluster/index.js'))) return undefined
    return {
      Runner: require('kafkajs/src/consumer/runner.js'),
      Batch: require('kafkajs/src/consumer/batch.js'),
      Decoder: require('kafkajs/src/protocol/decoder.js'),
      decodeMessages: require('kafkajs/src/protocol/requests/fetch/v4/decodeMessages.js'),
      protocolErrors: require('kafkajs/src/protocol/error.js'),
    }
  } catch {
    // Only a fork with another name is installed.
    return undefined
  }
}

/** Finds the modules through Node's module cache: for a second copy of kafkajs, a fork, or one outside the bundle. */
function loadedModules(cluster: KafkaJSCluster): Modules | undefined {
  const cache = (Module as unknown as { _cache?: NodeJS.Require['cache'] })._cache ?? {}
  const filename = Object.keys(cache).find(name => cache[name]?.exports === cluster.constructor)
  if (!filename) return undefined
  const load = (path: string) => cache[filename]!.require(path)
  return {
    Runner: load('../consumer/runner'),
    Batch: load('../consumer/batch'),
    Decoder: load('../protocol/decoder'),
    decodeMessages: load('../protocol/requests/fetch/v4/decodeMessages'),
    protocolErrors: load('../protocol/error'),
  }
}
