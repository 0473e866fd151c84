// Kafka's transaction coordinator, for the examples that write in transactions. Their producers are kafkajs' own, but
// for `send()`, because the simulated brokers take no records. The output reaches the downstream with its commit.
import type { Message, ProducerConfig, ProducerRecord, Transaction } from 'kafkajs'
import type { Exchange } from '../../kafka/cluster'
import { range, sleep } from '../helpers'
import type { Life } from './example'
import type { ExampleProcess } from './process'

const invalidProducerEpoch = { type: 'INVALID_PRODUCER_EPOCH', code: 47, retriable: false }
/** The broker setting transaction.abort.timed.out.transaction.cleanup.interval.ms. */
const cleanupMs = 10_000
const outputPartitions = range(3).map(partitionId => ({ partitionId, leader: 1, replicas: [1], isr: [1] }))

/** What the coordinator knows of a transactional id. */
interface State {
  epoch: number
  timeoutMs: number
  /** Is there while a transaction is open. */
  output?: Message[] | undefined
}

export class Transactions {
  private readonly states = new Map<string, State>()
  /** By the name of a process and a transactional id: the epoch that it has last been given. */
  private readonly given = new Map<string, number>()
  private readonly refused = new WeakSet<object>()

  constructor(
    private readonly life: Life,
    private readonly onOutput: (message: Message) => void,
  ) {
    life.sim.cluster.onExchange = exchange => (exchange.response ? this.responds(exchange) : this.receives(exchange))
  }

  producer({ service }: ExampleProcess, config: ProducerConfig) {
    const { sim, downstream } = this.life
    const id = config.transactionalId!
    const partitioner = config.createPartitioner!()
    const real = service.kafka.producer(config)
    let epoch: number | undefined

    const send = async ({ topic, messages }: ProducerRecord) => {
      const { KafkaJSProtocolError, KafkaJSConnectionError } = sim.modules.kafkajs
      for (const message of messages) partitioner({ topic, partitionMetadata: outputPartitions as never, message })
      await sleep((sim.network.cuts.get(service.name) ?? 0) - sim.now)
      const append = () => this.states.get(id)!.epoch === epoch && this.open(id).push(...messages)
      const isTaken = await downstream.call(append).catch(error => Promise.reject(new KafkaJSConnectionError(error)))
      if (!isTaken) throw new KafkaJSProtocolError(Object.assign(new Error('The epoch is old'), invalidProducerEpoch))
    }

    const transaction = async () => {
      const begun = await real.transaction()
      epoch ??= this.given.get(`${service.name} ${id}`)
      let topics: Parameters<Transaction['sendOffsets']>[0]['topics'] = []
      const sendOffsets: Transaction['sendOffsets'] = offsets => {
        topics = offsets.topics
        return begun.sendOffsets(offsets)
      }
      function commit() {
        service.calls.commits({ topics })
        return begun.commit()
      }
      return { ...begun, send, sendOffsets, commit }
    }
    return { ...real, transaction }
  }

  private receives({ api, request, link }: Exchange): void {
    if (api === 'InitProducerId') {
      this.fence(request.id)
      this.states.get(request.id)!.timeoutMs = request.timeoutMs
    }
    if (api !== 'AddOffsetsToTxn' && api !== 'TxnOffsetCommit' && api !== 'EndTxn') return
    const state = this.states.get(request.id)!
    if (request.producerEpoch !== state.epoch) {
      this.refused.add(request)
      // The broker handles each request, so this one must not touch the transaction of its id.
      request.id = 'refused'
    } else if (api === 'EndTxn') {
      // The recorder has to know who commits.
      this.life.sim.group.clientIds.set(request.id, link.process.name)
      if (request.commits) for (const message of state.output ?? []) this.onOutput(message)
      state.output = undefined
    } else this.open(request.id)
  }

  private responds({ api, request, response, link }: Exchange): void {
    if (api === 'InitProducerId') {
      const { epoch } = this.states.get(request.id)!
      this.given.set(`${link.process.name} ${request.id}`, epoch)
      response!.producerEpoch = epoch
    }
    if (!this.refused.has(request)) return
    this.life.sim.cluster.transactions.delete('refused')
    const results = api === 'TxnOffsetCommit' ? response!.topics!.flatMap(each => each.partitions!) : [response!]
    for (const result of results) Object.assign(result, { error: invalidProducerEpoch.code })
  }

  /** The output of the id's transaction, which begins now unless it is open. */
  private open(id: string): Message[] {
    const { sim, random } = this.life
    const state = this.states.get(id)!
    if (state.output) return state.output
    const output = (state.output = [])
    sim.clock.at(sim.now + state.timeoutMs + random.between(0, cleanupMs), null, 35, () => {
      if (state.output !== output) return
      sim.log(`the transaction of ${id} times out`)
      this.fence(id)
    })
    return output
  }

  /** Aborts the id's open transaction, and shuts out its producers. */
  private fence(id: string): void {
    const state = this.states.get(id) ?? { epoch: 0, timeoutMs: 0 }
    this.states.set(id, Object.assign(state, { epoch: state.epoch + 1, output: undefined }))
    this.life.sim.cluster.transactions.delete(id)
  }
}
