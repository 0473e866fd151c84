import { Cluster } from '../cluster/cluster'
import { errorCodes } from '../cluster/codes'
import type { Request } from '../cluster/connection'
import { kindOf, typeOf } from '../cluster/failures'
import type { Broker } from '../cluster/requests'
import type { KafkaJSCluster } from '../kafkajs/internals'
import { guardLogger } from '../kafkajs/loggers'
import { metadataMaxAgeOf } from '../kafkajs/settings'
import { wrap } from '../kafkajs/steps'
import { whileOverdue } from '../support/alarm'
import { now } from '../support/timing'
import type { Coordinator } from './group/coordinator'
import type { RunSupervisor } from './run/supervisor'
import type { Sockets } from './sockets/connection'

const seedFailure = 'Failed to connect to seed broker, trying another broker from the list: '

const checkEveryMs = 250

const isMute = (error: Error) => error.name === 'KafkaJSRequestTimeoutError' && error.message.includes('ApiVersions')

type Answered = 'connect' | 'metadata' | 'refreshMetadata' | 'refreshMetadataIfNecessary' | 'findGroupCoordinator'

/**
 * Answers the calls that kafkajs' consumer makes on its cluster object for `connect()`, `subscribe()` and
 * `describeGroup()`, on this package's sockets. They fail as with kafkajs, after its retries.
 */
export class ClusterCalls {
  private readonly cluster: Cluster
  private connecting: Promise<unknown> | undefined
  /** The topics of each `subscribe()` in progress. Two calls may name the same topic. */
  private readonly subscribing = new Set<readonly string[]>()
  private loadedAt = 0
  private attemptedAt = 0
  private inProgress = 0
  private isDisconnected = false
  private isWithdrawn = false

  /** @param onBypassed see `OwnLoop` */
  constructor(
    private readonly stock: KafkaJSCluster,
    private readonly sockets: Sockets,
    private readonly supervisor: RunSupervisor,
    private readonly coordinator: Coordinator,
    private readonly onBypassed: (coordinator: Broker) => Broker,
  ) {
    this.cluster = new Cluster(address => sockets.connect(address, { isForService: true }), metadataMaxAgeOf(stock))
    guardLogger(stock.brokerPool.logger)
    const findStock = stock.findGroupCoordinator.bind(stock)
    const answers: Pick<KafkaJSCluster, Answered> = {
      connect: async () => {
        supervisor.connecting()
        this.isDisconnected = false
        await this.track(() => this.connect())
      },
      // `subscribe()` matches its patterns with all topics.
      metadata: () => this.ask(broker => broker.metadata([])),
      refreshMetadata: () => this.loadTopics(true),
      refreshMetadataIfNecessary: async () => void (this.hasTopics || (await this.loadTopics(false))),
      findGroupCoordinator: async options => this.watchForJoin(await this.find(options), () => findStock(options)),
    }
    for (const name of Object.keys(answers) as Answered[])
      wrap(stock, name as 'metadata', (next, options) => (this.answers(name) ? answers[name] : next)(options as never))
    wrap(stock, 'addMultipleTargetTopics', (add, topics) => {
      const end = () => this.subscribing.delete(topics)
      if (!this.isWithdrawn) this.subscribing.add(topics)
      const adding = add(topics)
      adding.then(end, end)
      return adding
    })
    wrap(stock, 'disconnect', next => {
      this.disconnect()
      return next()
    })
  }

  /** Leaves all further calls to kafkajs, which then opens its own sockets. */
  withdraw(): void {
    this.isWithdrawn = true
    this.closeIfDone()
  }

  /** A `subscribe()` ends where it has begun. If it raced with kafkajs' start, that would leave a socket open. */
  private answers(name: Answered): boolean {
    return !this.isWithdrawn || (name === 'refreshMetadata' && this.subscribing.size > 0)
  }

  private disconnect(): void {
    this.supervisor.disconnecting()
    // kafkajs stops the consumer before it disconnects, so a live run has begun after the service's call.
    if (this.supervisor.live) return
    this.isDisconnected = true
    this.sockets.disconnect()
    this.closeIfDone()
  }

  /** A call outlasts a `disconnect()`, which reaches the cluster after a later `connect()` if it is not awaited. */
  private async track<Result>(call: () => Promise<Result>): Promise<Result> {
    this.inProgress++
    this.cluster.open([])
    try {
      return await call()
    } finally {
      this.inProgress--
      this.closeIfDone()
    }
  }

  private closeIfDone(): void {
    if (this.inProgress === 0 && (this.isDisconnected || this.isWithdrawn)) this.cluster.close()
  }

  /**
   * Concurrent calls share one attempt to connect, with its retries. If that fails, those that had joined it share a
   * second, because in kafkajs a failure of the service's `brokers` or SASL function fails only one call.
   */
  private async connect(): Promise<unknown> {
    if (this.sockets.connected) return
    const share = () => (this.connecting ??= this.retrying(async () => {}).finally(() => (this.connecting = undefined)))
    return this.connecting ? this.unlessOverdue(this.connecting.catch(share)) : share()
  }

  /** kafkajs applies `authenticationTimeout` only to a call that waits for another's sign-in. A run has its own limit. */
  private unlessOverdue(connecting: Promise<unknown>): Promise<unknown> {
    const { client } = this.sockets
    return new Promise((resolve, reject) => {
      const check = () => {
        const { broker, connectionTimeout, authenticationTimeout } = client.latest ?? {}
        if (this.supervisor.live || !(now() - this.attemptedAt > 2 * connectionTimeout! + authenticationTimeout!))
          return
        reject(new client.modules.errors.KafkaJSLockTimeout(`Timeout while waiting to connect to broker ${broker}`, {}))
      }
      connecting.then(resolve, reject)
      whileOverdue(connecting, checkEveryMs, check).catch(reject)
    })
  }

  private ask<Response>(request: Request<Response>): Promise<Response> {
    return this.track(() => this.connect().then(() => this.retrying(request)))
  }

  private retrying<Response>(request: Request<Response>): Promise<Response> {
    const mute = new Set<string>()
    return this.stock.brokerPool.retrier((bail, retryCount, retryTime) =>
      this.send(request).catch(async error => {
        // kafkajs reads the option `brokers` before its retries begin. In a run, `ServiceFunctions` has such errors retried.
        if (retryCount === 0 && /^Failed to connect: ("config\.)?broker/.test(error?.message))
          return bail(error) as never
        const prefix = error?.name === 'KafkaJSConnectionError' ? seedFailure : ''
        if (!this.sockets.connected)
          this.stock.brokerPool.logger?.error(prefix + error?.message, { retryCount, retryTime })
        // Retries after a `disconnect()` would keep the process from exiting.
        const isUnwanted = this.isDisconnected && !this.isWithdrawn && retryCount > 0
        const isRetriable = error?.retriable && typeOf(error) !== 'UNKNOWN_TOPIC_OR_PARTITION' && !isUnwanted
        if (isRetriable && !(isMute(error) && (await this.hasOnlyMuteSeeds(mute.add(error.broker))))) throw error
        return bail(error) as never
      }),
    )
  }

  /** Asks a broker to which a socket is open. Otherwise asks the next bootstrap broker, and then the known ones. */
  private send<Response>(request: Request<Response>): Promise<Response> {
    const { connected } = this.sockets
    const known = connected ? [] : (this.stock.brokerPool.metadata?.brokers ?? [])
    this.attemptedAt = now()
    return known.reduce(
      (earlier, address) =>
        earlier.catch(error =>
          kindOf(error) === 'unreachable' ? this.cluster.send(address, request) : Promise.reject(error),
        ),
      this.cluster.send(connected?.address ?? null, request),
    )
  }

  /** Without SASL, kafkajs' start fails at the first timeout of a port that accepts connections and never answers. */
  private async hasOnlyMuteSeeds(mute: ReadonlySet<string>): Promise<boolean> {
    const { client } = this.sockets
    client.seed = await client.configOf(null)
    return !client.seed.sasl && mute.has(client.seed.broker)
  }

  private get hasTopics(): boolean {
    const { brokerPool, targetTopics } = this.stock
    const loaded = new Set(brokerPool.metadata?.topicMetadata.map(({ topic }) => topic))
    return (
      loaded.size > 0 &&
      now() - this.loadedAt <= this.cluster.maxAgeMs &&
      [...targetTopics!].every(topic => loaded.has(topic))
    )
  }

  /**
   * Stores the metadata of the subscribed topics where kafkajs would, for the next run and for tracing libraries. With
   * kafkajs, an error of any topic or partition fails the call, so that a consumer cannot restart while one of its topics
   * is deleted. Here, only `subscribe()` fails, and only for a topic that it names.
   */
  private async loadTopics(isForSubscribe: boolean): Promise<void> {
    const { brokerPool, targetTopics } = this.stock
    const topics = [...targetTopics!]
    brokerPool.metadata = await this.ask(async broker => {
      const response = await broker.metadata(topics)
      const named = new Set(isForSubscribe ? [...this.subscribing].flat() : [])
      const failed = response.topicMetadata.find(
        each => each.topicErrorCode !== errorCodes.NONE && named.has(each.topic),
      )
      if (failed) throw this.sockets.client.modules.protocolErrors.createErrorFromCode(failed.topicErrorCode)
      return response
    })
    this.loadedAt = now()
  }

  /** While the consumer runs, `describeGroup()` uses the member's connection to the coordinator. */
  private async find({ groupId }: { groupId: string }): Promise<Pick<Broker, 'describeGroups'>> {
    if (this.supervisor.live?.membership.isAlive)
      return { describeGroups: request => this.coordinator.send(broker => broker.describeGroups(request)) }
    const { coordinator } = await this.ask(broker => broker.findGroupCoordinator(groupId))
    return {
      describeGroups: request =>
        this.track(() => this.cluster.send(coordinator, broker => broker.describeGroups(request))),
    }
  }

  /**
   * kafkajs sends a JoinGroup only if it has not called this package's hook, for example because another library has
   * replaced that. The coordinator then turns into one of kafkajs, which uses it for the round's other requests too.
   */
  private watchForJoin(found: object, findStock: () => Promise<Broker>): Broker {
    const view = found as Broker
    view.joinGroup = async request => {
      await this.stock.refreshMetadata()
      const coordinator = await findStock()
      return Object.assign(Object.setPrototypeOf(view, coordinator), this.onBypassed(coordinator)).joinGroup(request)
    }
    return view
  }
}
