// A test member that consumes with @confluentinc/kafka-javascript. The command-line argument is that package's folder.
import type { EachMessagePayload } from 'kafkajs'
import type { Assignment } from '../../../test/support/ledger'
import { handle, report, serve } from '../../../test/support/member/serve'

// The package is installed only when the test runs, so the compiler does not know its types.
const { Kafka, ErrorCodes, logLevel } = require(process.argv[2]!).KafkaJS

serve(({ brokers, clientId, groupId, topics }) => {
  const assignment: Assignment = {}
  const kafka = new Kafka({ kafkaJS: { brokers, clientId, logLevel: logLevel.ERROR } })
  const consumer = kafka.consumer({
    kafkaJS: {
      groupId,
      fromBeginning: true,
      partitionAssigners: ['cooperative-sticky'],
      sessionTimeout: 6000,
      heartbeatInterval: 500,
      autoCommitInterval: 500,
    },
    rebalance_cb: (error: { code: number }, changed: { topic: string; partition: number }[]) => {
      const gained = error.code === ErrorCodes.ERR__ASSIGN_PARTITIONS
      for (const { topic, partition } of changed) {
        const others = (assignment[topic] ?? []).filter(id => id !== partition)
        assignment[topic] = gained ? [...others, partition] : others
      }
      report('join', { memberId: clientId, leader: false, protocol: 'cooperative-sticky', assignment })
    },
  })
  return {
    async run() {
      await consumer.connect()
      await consumer.subscribe({ topics })
      await consumer.run({
        eachMessage: ({ topic, partition, message }: EachMessagePayload) => handle(topic, partition, message.offset),
      })
    },
    shutDown: () => consumer.disconnect(),
  }
})
