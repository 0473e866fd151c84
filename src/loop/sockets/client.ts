import type { KafkaJSCluster, KafkaJSConnection, Modules } from '../../kafkajs/internals'
import { guardLogger } from '../../kafkajs/loggers'
import { modulesOf } from '../../kafkajs/modules'
import type { Reporter } from '../../report/reporter'
import type { InBackground } from '../../support/background'
import { Patience } from './response-watch'
import { ServiceFunctions } from './service-functions'

/** The options of `new Kafka()` and `kafka.consumer()` for a socket to one broker. */
export interface Config extends KafkaJSConnection {
  readonly allowAutoTopicCreation: boolean
  /** Adds the broker and the client id to `fields`, as kafkajs' connection does. */
  log(level: 'debug' | 'warn' | 'error', message: string, fields?: object): void
}

/** What the sockets of one consumer or command share. */
export class Client {
  readonly modules: Modules
  readonly functions: ServiceFunctions
  readonly patience: Patience
  /** The bootstrap address at which the service's last call has connected. As in kafkajs, the next tries it first. */
  seed: Config | undefined

  /** @param sessionMs returns the consumer's session timeout in ms, or 0 while that is unknown */
  constructor(
    private readonly cluster: KafkaJSCluster,
    sessionMs: () => number,
    readonly inBackground: InBackground,
    isRunning = () => false,
    readonly reporter?: Reporter,
  ) {
    this.modules = modulesOf(cluster)
    this.functions = new ServiceFunctions(isRunning, reporter)
    this.patience = new Patience(sessionMs)
  }

  /**
   * kafkajs shows its options only in the objects that it builds from them. Without an address, it takes the next one
   * from the option `brokers`.
   */
  async configOf(address: { host: string; port: number } | null): Promise<Config> {
    const { connectionPoolBuilder: builder, brokerPool, rootLogger: logger } = this.cluster
    const connectionPool = await (address
      ? builder.build(address)
      : this.functions.call('brokers', () => builder.build()))
    const { allowAutoTopicCreation } = brokerPool.createBroker({ connectionPool, logger })
    const connection = connectionPool.pool[0]!
    const { broker, clientId, logger: lines } = connection
    guardLogger(lines)
    const log: Config['log'] = (level, message, fields) => lines[level](message, { broker, clientId, ...fields })
    return { ...connection, allowAutoTopicCreation, log }
  }
}
