import Module from 'node:module'
import { assume } from './assumptions'
import type { KafkaJSCluster, Modules } from './internals'

/**
 * Loads the internal modules of the copy of kafkajs that made `cluster`.
 *
 * @throws if they are missing, or differ from what `assumptions.ts` lists
 */
export function modulesOf(cluster: KafkaJSCluster): Modules {
  const copy = isOfPeer(cluster) ? null : loadedModuleOf(cluster)
  // The paths for the peer dependency are repeated as literal calls of `require`, so that bundlers can resolve them.
  const load = (path: string, ofPeer: () => unknown) => {
    try {
      return copy ? copy.require(`../${path}`) : ofPeer()
    } catch {
      return undefined
    }
  }
  const modules: Modules = {
    Runner: load('consumer/runner', () => require('kafkajs/src/consumer/runner.js')),
    Batch: load('consumer/batch', () => require('kafkajs/src/consumer/batch.js')),
    Decoder: load('protocol/decoder', () => require('kafkajs/src/protocol/decoder.js')),
    Encoder: load('protocol/encoder', () => require('kafkajs/src/protocol/encoder.js')),
    decodeMessageSet: load('protocol/messageSet/decoder', () => require('kafkajs/src/protocol/messageSet/decoder.js')),
    compression: load('protocol/message/compression', () =>
      require('kafkajs/src/protocol/message/compression/index.js'),
    ),
    gzip: load('protocol/message/compression/gzip', () => require('kafkajs/src/protocol/message/compression/gzip.js')),
    protocolErrors: load('protocol/error', () => require('kafkajs/src/protocol/error.js')),
    errors: load('errors', () => require('kafkajs/src/errors.js')),
    protocol: load('protocol/requests', () => require('kafkajs/src/protocol/requests/index.js')),
    Authenticator: load('broker/saslAuthenticator', () => require('kafkajs/src/broker/saslAuthenticator/index.js')),
    ConnectionPool: load('network/connectionPool', () => require('kafkajs/src/network/connectionPool.js')),
    defaultSocketFactory: load('network/socketFactory', () => require('kafkajs/src/network/socketFactory.js')),
  }
  assume({ modules })
  const logger = cluster.rootLogger
  const options = { logger, host: '', port: 0, socketFactory: null, requestTimeout: 0, connectionTimeout: 0 }
  const connectionPool = new modules.ConnectionPool(options)
  assume({
    batch: new modules.Batch('', '0', { messages: [] }),
    connection: connectionPool.pool?.[0],
    broker: cluster.brokerPool.createBroker({ connectionPool, logger }),
  })
  return modules
}

function isOfPeer(cluster: KafkaJSCluster): boolean {
  try {
    return cluster instanceof require('kafkajs/src/cluster/index.js')
  } catch {
    // No package is named kafkajs, as with a renamed fork.
    return false
  }
}

/**
 * Searches Node's module cache for the module of the class of `cluster`. This finds a second installed copy of kafkajs,
 * a renamed fork, or an unbundled kafkajs when this package is bundled.
 */
function loadedModuleOf(cluster: KafkaJSCluster): NodeJS.Module {
  const cache = (Module as unknown as { _cache?: NodeJS.Require['cache'] })._cache ?? {}
  const found = Object.values(cache).find(each => each?.exports === cluster.constructor)
  if (!found) throw new Error('the modules of kafkajs')
  return found
}
