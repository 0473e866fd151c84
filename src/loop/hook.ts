import Module from 'node:module'
import { assume } from '../kafkajs/assumptions'
import type { KafkaJSCluster, Modules, Runner } from '../kafkajs/internals'

/** Runs the consumer instead of kafkajs' `Runner.start()`. If it returns null, kafkajs' own `start()` runs. */
export type Start = (runner: Runner, modules: Modules) => Promise<void> | null

/** The `Start` function of each consumer. The key is kafkajs' cluster object, of which each consumer has its own. */
const starts = new WeakMap<object, Start>()
const hookedPrototypes = new WeakSet<object>()

/**
 * Patches kafkajs' `Runner.prototype.start`, so that the consumer that owns `cluster` runs the given `start` instead.
 * Other consumers still run the original method. This is the only change that the package makes to a kafkajs class.
 *
 * @throws if the modules of the kafkajs copy that made `cluster` are missing or differ from what `assumptions.ts` lists
 */
export function hookRunner(cluster: KafkaJSCluster, start: Start): void {
  const modules = peerModules(cluster) ?? loadedModules(cluster)
  if (!modules) throw new Error('the modules of kafkajs')
  assume({ modules })
  assume({ batch: new modules.Batch('', '0', { messages: [] }) })
  // The prototype is read from an instance, because some tracing libraries replace the exported class with a wrapper,
  // whose `prototype` need not be the one that the instances use.
  const prototype: Runner = Object.getPrototypeOf(new modules.Runner({ logger: cluster.rootLogger }))
  starts.set(cluster, start)
  if (hookedPrototypes.has(prototype)) return
  hookedPrototypes.add(prototype)
  const stockStart = prototype.start
  prototype.start = function (this: Runner) {
    return starts.get(this.consumerGroup?.cluster)?.(this, modules) ?? stockStart.call(this)
  }
}

/**
 * Loads kafkajs' internal modules from the peer dependency. Returns undefined if `cluster` comes from another copy of
 * kafkajs. The `require` paths are string literals, so that bundlers can resolve them.
 */
function peerModules(cluster: KafkaJSCluster): Modules | undefined {
  try {
    if (!(cluster instanceof require('kafkajs/src/cluster/index.js'))) return undefined
    return {
      Runner: require('kafkajs/src/consumer/runner.js'),
      Batch: require('kafkajs/src/consumer/batch.js'),
      Decoder: require('kafkajs/src/protocol/decoder.js'),
      decodeMessageSet: require('kafkajs/src/protocol/messageSet/decoder.js'),
      compression: require('kafkajs/src/protocol/message/compression/index.js'),
      gzip: require('kafkajs/src/protocol/message/compression/gzip.js'),
      protocolErrors: require('kafkajs/src/protocol/error.js'),
    }
  } catch {
    // `require` fails if no package is named kafkajs, as with a renamed fork. The caller then tries `loadedModules`.
    return undefined
  }
}

/**
 * Searches Node's module cache for the copy of kafkajs that `cluster` comes from, and loads its internal modules. This
 * finds a second installed copy, a renamed fork, or an unbundled kafkajs when this package is bundled.
 */
function loadedModules(cluster: KafkaJSCluster): Modules | undefined {
  const cache = (Module as unknown as { _cache?: NodeJS.Require['cache'] })._cache ?? {}
  const filename = Object.keys(cache).find(name => cache[name]?.exports === cluster.constructor)
  if (!filename) return undefined
  const load = (path: string) => cache[filename]!.require(path)
  const loadOptional = (path: string) => {
    try {
      return load(path)
    } catch {
      return undefined
    }
  }
  return {
    Runner: load('../consumer/runner'),
    Batch: load('../consumer/batch'),
    Decoder: load('../protocol/decoder'),
    decodeMessageSet: load('../protocol/messageSet/decoder'),
    compression: load('../protocol/message/compression'),
    gzip: loadOptional('../protocol/message/compression/gzip'),
    protocolErrors: load('../protocol/error'),
  }
}
