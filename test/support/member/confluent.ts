// A test member that consumes with @confluentinc/kafka-javascript. The command-line argument is that package's folder.
import type { EachMessagePayload } from 'kafkajs'
import { type Assignment, partitionKey } from '../ledger'
import { handle, report, serve } from './serve'
import { State } from './state'

// The package is installed only when it is needed, so the compiler does not know its types.
const { Kafka, ErrorCodes, logLevel } = require(process.argv[2]!).KafkaJS

type Partition = { topic: string; partition: number }

const shortTimeouts = { sessionTimeout: 6000, heartbeatInterval: 500, autoCommitInterval: 500 }

serve(({ brokers, clientId, groupId, topics, defaultTimeouts, properties, loadMs, pausesToLoad, run }) => {
  const assignment: Assignment = {}
  const state = loadMs ? new State(loadMs) : undefined
  const consumed = new Set<string>()
  let isStopping = false
  const protocol = properties?.['group.protocol'] ?? 'cooperative-sticky'
  const kafka = new Kafka({ kafkaJS: { brokers, clientId, logLevel: logLevel.ERROR } })
  const consumer = kafka.consumer({
    kafkaJS: {
      groupId,
      fromBeginning: true,
      ...(protocol !== 'consumer' && { partitionAssigners: ['cooperative-sticky'] }),
      ...(!defaultTimeouts && shortTimeouts),
    },
    ...properties,
    rebalance_cb: (error: { code: number }, changed: Partition[], { assign }: { assign(all: Partition[]): void }) => {
      const gained = error.code === ErrorCodes.ERR__ASSIGN_PARTITIONS
      for (const { topic, partition } of changed) {
        const others = (assignment[topic] ?? []).filter(id => id !== partition)
        assignment[topic] = gained ? [...others, partition] : others
      }
      state?.assign(assignment)
      if (gained && pausesToLoad) {
        assign(changed)
        for (const partition of changed) void pauseUntilLoaded(partition)
      }
      report('join', { memberId: clientId, leader: false, protocol, assignment })
    },
  })

  async function pauseUntilLoaded({ topic, partition }: Partition) {
    // pause() seeks back to where this consumer last was. For a partition that returns, that would repeat records.
    if (!state || isStopping || consumed.has(partitionKey({ topic, partition }))) return
    const resume = consumer.pause([{ topic, partitions: [partition] }])
    await state.load({ [topic]: [partition] })
    if (!isStopping) resume()
  }

  function stop() {
    isStopping = true
    return consumer.disconnect()
  }

  return {
    async run() {
      await consumer.connect()
      await consumer.subscribe({ topics })
      await consumer.run({
        ...run,
        async eachMessage({ topic, partition, message }: EachMessagePayload) {
          consumed.add(partitionKey({ topic, partition }))
          await state?.load({ [topic]: [partition] })
          await handle(topic, partition, message.offset)
        },
      })
    },
    stop,
    shutDown: stop,
  }
})
