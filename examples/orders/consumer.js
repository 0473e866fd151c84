'use strict'
// One instance of a service that handles orders. The environment variable ASSIGNOR chooses the partition assignor. The log
// lines with "event":"rebalance" and "event":"assignment" say what each rebalance did.
const assignors = require('kafkajs-sticky-assignor')
const { serveMetrics } = require('./metrics')
const { groupId, kafka, logger, topic, runUntilSignal } = require('./settings')

const choices = {
  sticky: assignors.stickyAssignor,
  'cooperative-sticky': assignors.cooperativeStickyAssignor,
  range: assignors.rangeAssignor,
  roundrobin: assignors.roundRobinAssignor,
}
const { ASSIGNOR = 'cooperative-sticky', VERSION, HAND_OVER_TIMEOUT_MS = '20000', METRICS_PORT } = process.env

function createAssignor() {
  if (!choices[ASSIGNOR]) throw new Error(`ASSIGNOR must be one of ${Object.keys(choices).join(', ')}, kafkajs`)
  const handOverTimeoutMs = Number(HAND_OVER_TIMEOUT_MS)
  return choices[ASSIGNOR]({ logger, version: VERSION, handOverTimeoutMs, metrics: serveMetrics(METRICS_PORT) })
}

const assignor = ASSIGNOR === 'kafkajs' ? undefined : createAssignor()
const consumer = kafka.consumer({
  groupId,
  partitionAssigners: assignor && [assignor],
  sessionTimeout: 6000,
  heartbeatInterval: 500,
  // Less than the default of 5 s, because an idle stock kafkajs consumer notices a rebalance or stop() only when a fetch returns.
  maxWaitTimeInMs: 500,
})

runUntilSignal(
  async () => {
    await consumer.connect()
    await consumer.subscribe({ topics: [topic], fromBeginning: true })
    await consumer.run({
      eachMessage: async ({ topic, partition, message }) => {
        logger.debug({ event: 'handled', topic, partition, offset: Number(message.offset) }, 'handled')
      },
    })
  },
  async signal => {
    if (signal === 'SIGTERM') await assignor?.handOver()
    await consumer.disconnect()
  },
)
