// A test member that consumes with @confluentinc/kafka-javascript. The command-line argument is the folder of that package.
import { createRequire } from 'node:module'
import { handle, report, serve } from '../../../test/support/member-process.cjs'

const { Kafka, ErrorCodes, logLevel } = createRequire(import.meta.url)(process.argv[2]).KafkaJS

serve(({ brokers, clientId, groupId, topics }) => {
  const owned = new Set()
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
    rebalance_cb: (error, changed) => {
      const gained = error.code === ErrorCodes.ERR__ASSIGN_PARTITIONS
      for (const { topic, partition } of changed) owned[gained ? 'add' : 'delete'](`${topic} ${partition}`)
      const assignment = {}
      for (const each of owned) {
        const [topic, partition] = each.split(' ')
        assignment[topic] = [...(assignment[topic] ?? []), Number(partition)]
      }
      report('join', { memberId: clientId, leader: false, protocol: 'cooperative-sticky', assignment })
    },
  })
  return {
    async run() {
      await consumer.connect()
      await consumer.subscribe({ topics })
      await consumer.run({
        eachMessage: ({ topic, partition, message }) => handle({ topic, partition, offset: message.offset }),
      })
    },
    disconnect: () => consumer.disconnect(),
  }
})
