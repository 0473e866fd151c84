import type { Socket } from 'node:net'
import type { Consumer, ISocketFactory } from 'kafkajs'
import {
  type Assignor,
  type AssignorOptions,
  cooperativeStickyAssignor,
  type LogFields,
  type PartitionsEvent,
  type RebalanceReport,
} from '../../index'
import { defaultTakeOverTimeoutMs } from '../../options/defaults'
import { defaultSockets } from '../cluster/bounded-sockets'
import { loadKafkajs } from '../cluster/connection'
import type { ConnectionSettings } from '../connection-flags'
import { kafkaErrorsIn } from '../error-names'
import type { ObservedOwners } from './owners'

const kafkajsDefaults = { sessionTimeout: 30_000, rebalanceTimeout: 60_000 }

/**
 * A consumer as an application would create it, with the default timeouts plus the allowance for a slow link. Its topic
 * is paused and it never commits, so it takes part in rebalances, but fetches no record and leaves no offset behind.
 */
export class CheckMember {
  readonly assignor: Assignor
  readonly rounds: RebalanceReport[] = []
  /** The error that ended the consumer, or undefined if there was none. */
  failure: unknown
  private isStarted = false
  private isCutOff = false
  private stopping: Promise<void> | undefined
  private readonly consumer: Consumer
  private readonly subscribed: Promise<void>
  private readonly sockets = new Set<Socket>()

  /**
   * Connects the consumer. For each warning that the consumer logs, `onWarning` gets the event's name, followed by the
   * request and the Kafka errors that the warning mentions.
   */
  constructor(
    { groupId, client }: ConnectionSettings,
    private readonly topic: string,
    options: AssignorOptions,
    allowanceMs: number,
    private readonly owners: ObservedOwners,
    onWarning: (warning: string) => void,
  ) {
    const release = ({ partitions }: PartitionsEvent) => owners.released(this, partitions[topic] ?? [])
    const warn = ({ event, request }: LogFields, message: string) => {
      const details = [...(request ? [request] : []), ...kafkaErrorsIn(message)].join(', ')
      if (this.isRunning) onWarning(`${event}${details && ` (${details})`}`)
    }
    this.assignor = cooperativeStickyAssignor({
      ...options,
      takeOverTimeoutMs: defaultTakeOverTimeoutMs + allowanceMs,
      onStop: 'leave',
      stateDirectory: false,
      logger: { info() {}, warn, error: warn },
      onRebalance: report => void this.rounds.push(report),
      onPartitionsAssigned: ({ partitions }) => owners.assigned(this, partitions[topic] ?? []),
      onPartitionsRevoked: release,
      onPartitionsLost: release,
    })
    const { Kafka } = loadKafkajs()
    this.consumer = new Kafka({
      ...client,
      socketFactory: this.tracking(client.socketFactory ?? defaultSockets),
    }).consumer({
      groupId,
      partitionAssigners: [this.assignor],
      sessionTimeout: kafkajsDefaults.sessionTimeout + allowanceMs,
      rebalanceTimeout: kafkajsDefaults.rebalanceTimeout + allowanceMs,
      allowAutoTopicCreation: false,
      retry: { restartOnFailure: async () => false },
    })
    this.consumer.on(this.consumer.events.CRASH, ({ payload }) => (this.failure ??= payload.error))
    this.subscribed = this.subscribe()
    this.subscribed.catch(error => (this.failure ??= error))
  }

  /** Starts the consumer, which then joins the group. */
  start(): this {
    this.isStarted = true
    this.run().catch(error => (this.failure ??= error))
    return this
  }

  /** The ids of the partitions that the member owns now. */
  get held(): ReadonlySet<number> {
    return this.owners.heldBy(this)
  }

  get isRunning(): boolean {
    return this.isStarted && !this.isCutOff && !this.stopping
  }

  /** Closes the member's sockets, and prevents new ones. To the broker, the member looks like a killed process. */
  cutOff(): void {
    this.isCutOff = true
    this.owners.released(this, this.held)
    for (const socket of this.sockets) socket.destroy(new Error('cut off'))
  }

  /** Leaves the group, also after `cutOff()`. Never rejects. */
  stop(): Promise<void> {
    this.isCutOff = false
    this.stopping ??= this.consumer.disconnect().catch(() => {})
    return this.stopping
  }

  private async subscribe(): Promise<void> {
    const { consumer, topic } = this
    await consumer.connect()
    await consumer.subscribe({ topics: [topic] })
    if (this.stopping) await consumer.disconnect()
  }

  private async run(): Promise<void> {
    const { consumer, topic } = this
    await this.subscribed
    if (this.stopping) return
    const running = consumer.run({ autoCommit: false, eachBatch: async () => {} })
    // kafkajs allows `pause()` only after `run()` was called. The consumer has not joined yet.
    consumer.pause([{ topic }])
    await running
  }

  private tracking(open: ISocketFactory): ISocketFactory {
    return address => {
      if (this.isCutOff) throw new Error('cut off')
      const socket = open(address)
      this.sockets.add(socket)
      return socket.once('close', () => this.sockets.delete(socket))
    }
  }
}
