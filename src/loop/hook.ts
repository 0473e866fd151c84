import type { KafkaJSCluster, Modules, Runner } from '../kafkajs/internals'
import { modulesOf } from '../kafkajs/modules'

/** Runs the consumer instead of kafkajs' `Runner.start()`. If it returns null, kafkajs' own `start()` runs. */
export type Start = (runner: Runner, modules: Modules) => Promise<void> | null

/** The `Start` function of each consumer. The key is kafkajs' cluster object, of which each consumer has its own. */
const starts = new WeakMap<object, Start>()
const hookedPrototypes = new WeakSet<object>()

/**
 * Patches kafkajs' `Runner.prototype.start`, so that the consumer that owns `cluster` runs the given `start` instead.
 * Other consumers still run the original method.
 *
 * @throws if the modules of the kafkajs copy that made `cluster` are missing or differ from what `assumptions.ts` lists
 */
export function hookRunner(cluster: KafkaJSCluster, start: Start): void {
  const modules = modulesOf(cluster)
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
