import { assume } from '../../kafkajs/assumptions'
import type { KafkaJSCluster, Modules, TxnOffsets } from '../../kafkajs/internals'
import { viewOf } from '../../kafkajs/steps'
import { txnOffsetCommitApi as api, txnOffsetCommit } from '../requests/txn-offset-commit'
import { Fence } from './fence'

/** The fence of each `Kafka` instance, by its logger, which the brokers of all its clients share. */
const fences = new WeakMap<object, Fence>()
const hookedPrototypes = new WeakSet<object>()

/**
 * Patches `txnOffsetCommit` and `endTxn` of kafkajs' `Broker.prototype`, so that the producers of one `Kafka` instance
 * pass the returned fence.
 */
export function hookProducers({ rootLogger: logger, brokerPool }: KafkaJSCluster, modules: Modules): Fence {
  const broker = brokerPool.createBroker({ connectionPool: {}, logger })
  assume({ producerBroker: broker, encoder: modules.Encoder?.prototype })
  const prototype: typeof broker = Object.getPrototypeOf(broker)
  if (!hookedPrototypes.has(prototype)) {
    hookedPrototypes.add(prototype)
    const { txnOffsetCommit: stock, endTxn } = prototype
    prototype.txnOffsetCommit = function (request) {
      const fence = fences.get(this.rootLogger)
      if (!fence || (this.versions[api.apiKey]?.maxVersion ?? 0) < api.apiVersion) return stock.call(this, request)
      const fenced = (sent: TxnOffsets) => viewOf(this, { lookupRequest: () => () => txnOffsetCommit(sent, modules) })
      return fence.send(request, sent => stock.call(sent.member ? fenced(sent) : this, sent))
    }
    prototype.endTxn = function (request) {
      const response = endTxn.call(this, request)
      fences.get(this.rootLogger)?.ending(request, response)
      return response
    }
  }
  if (!fences.has(logger)) fences.set(logger, new Fence())
  return fences.get(logger)!
}
