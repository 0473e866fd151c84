import type { KafkaJSCluster, KafkaJSConnection, Modules } from '../../kafkajs/internals'
import { guardLogger } from '../../kafkajs/loggers'
import { modulesOf } from '../../kafkajs/modules'
import type { Reporter } from '../../report/reporter'
import type { InBackground } from '../../support/background'
import { describeError } from '../../support/errors'
import { Patience } from './response-watch'
import { ServiceFunctions } from './service-functions'

/** The options of `new Kafka()` and `kafka.consumer()` for a socket to one broker. */
export interface Config extends KafkaJSConnection {
  readonly allowAutoTopicCreation: boolean
  readonly authenticationTimeout: number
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
  /** The options of the latest socket. */
  latest: Config | undefined
  /** True if a broker has refused the credentials for a new socket, and no socket has opened since. */
  areCredentialsRefused = false
  /** By API key, when any broker last answered such a request. */
  readonly answeredAt: number[] = []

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
    const { allowAutoTopicCreation, authenticationTimeout } = brokerPool.createBroker({ connectionPool, logger })
    const connection = connectionPool.pool[0]!
    const { broker, clientId, logger: lines } = connection
    guardLogger(lines)
    const log: Config['log'] = (level, message, fields) => lines[level](message, { broker, clientId, ...fields })
    this.latest = { ...connection, allowAutoTopicCreation, authenticationTimeout, log }
    return this.latest
  }

  refused(error: unknown): void {
    this.areCredentialsRefused = true
    this.reporter?.warnOnce(
      'authentication-failed',
      { error: describeError(error) },
      `Authentication fails on new connections (${describeError(error)}); the consumer goes on for as long as its open ones are enough`,
    )
  }

  signedIn(): void {
    this.areCredentialsRefused = false
    this.reporter?.forget('authentication-failed')
  }
}
