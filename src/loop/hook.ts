import { assume } from '../kafkajs/assumptions'
import type { KafkaJSCluster, Modules, Runner, TxnOffsets } from '../kafkajs/internals'
import { modulesOf } from '../kafkajs/modules'
import { viewOf } from '../kafkajs/steps'
import { txnOffsetCommitApi as api, txnOffsetCommit } from './requests/txn-offset-commit'
import { Fence } from './run/fence'

/** Runs the consumer instead of kafkajs' `Runner.start()`. If it returns null, kafkajs' own `start()` runs. */
export type Start = (runner: Runner, modules: Modules) => Promise<void> | null

/** The `Start` function of each consumer. The key is kafkajs' cluster object, of which each consumer has its own. */
const starts = new WeakMap<object, Start>()
/** The fence of each `Kafka` instance, by its logger, which the brokers of all its clients share. */
const fences = new WeakMap<object, Fence>()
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

/** Patches `Broker.prototype.txnOffsetCommit`, so that the producers of one `Kafka` instance pass the returned fence. */
export function hookProducers({ rootLogger: logger, brokerPool }: KafkaJSCluster, modules: Modules) {
  const broker = brokerPool.createBroker({ connectionPool: {}, logger })
  assume({ producerBroker: broker, encoder: modules.Encoder?.prototype })
  const prototype: typeof broker = Object.getPrototypeOf(broker)
  const stock = prototype.txnOffsetCommit
  if (!hookedPrototypes.has(prototype))
    prototype.txnOffsetCommit = function (request) {
      const fence = fences.get(this.rootLogger)
      if (!fence || (this.versions[api.apiKey]?.maxVersion ?? 0) < api.apiVersion) return stock.call(this, request)
      const fenced = (sent: TxnOffsets) => viewOf(this, { lookupRequest: () => () => txnOffsetCommit(sent, modules) })
      return fence.send(request, sent => stock.call(sent.member ? fenced(sent) : this, sent))
    }
  hookedPrototypes.add(prototype)
  return fences.set(logger, fences.get(logger) ?? new Fence()).get(logger)!
}
