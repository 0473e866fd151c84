'use strict'
// One instance of a service that handles orders. The environment variable ASSIGNOR chooses the partition assignor. The
// log lines with "event":"rebalance" and "event":"assignment" say what each rebalance did.
const { createServer } = require('node:http')
const client = require('prom-client')
const assignors = require('kafkajs-sticky-assignor')
const { prometheusMetrics } = require('kafkajs-sticky-assignor/metrics')
const { groupId, kafka, logger, timeouts, topic } = require('./settings')

const { ASSIGNOR = 'cooperative-sticky', VERSION, HAND_OVER_TIMEOUT_MS, WAIT_MS = 120_000, METRICS_PORT } = process.env
const timeoutMs = HAND_OVER_TIMEOUT_MS ? Number(HAND_OVER_TIMEOUT_MS) : undefined
const reporting = { logger, metrics: prometheusMetrics({ client }) }
const handOvers = {
  // Docker Compose gives a container no version. In a Kubernetes Deployment, leave this unset.
  version: VERSION,
  // How long a new version waits for an old one to stop. In the walkthrough, that is up to whoever is typing.
  takeOverTimeoutMs: Number(WAIT_MS),
}
const choices = {
  'cooperative-sticky': () => assignors.cooperativeStickyAssignor({ ...reporting, ...handOvers }),
  // These are plain assigners, which keep kafkajs' consume loop, and refuse the options of hand-overs.
  plain: () => assignors.stickyAssignor(reporting),
  range: () => assignors.rangeAssignor(reporting),
  roundrobin: () => assignors.roundRobinAssignor(reporting),
}
if (!choices[ASSIGNOR]) throw new Error(`ASSIGNOR must be one of ${Object.keys(choices).join(', ')}`)

const assignor = choices[ASSIGNOR]()
const consumer = kafka.consumer({ groupId, partitionAssigners: [assignor], ...timeouts })

const metricsServer = createServer(async (_, response) => {
  response.setHeader('content-type', client.register.contentType)
  response.end(await client.register.metrics())
})

// kafkajs does not restart the consumer after some errors, such as the SyntaxError of JSON.parse().
// Without this listener, the process would then keep running, and not consume.
consumer.on(consumer.events.CRASH, ({ payload }) => {
  if (!payload.restart) process.exit(1)
})

async function main() {
  if (METRICS_PORT) metricsServer.listen(Number(METRICS_PORT))
  await consumer.connect()
  await consumer.subscribe({ topics: [topic], fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ topic, partition, message }) => {
      logger.debug({ event: 'handled', topic, partition, offset: Number(message.offset) }, 'handled')
    },
  })
}

/** Consumers of side-by-side.js, which have to stop before the process exits. */
exports.companions = []

async function stop() {
  await Promise.all([
    assignor.handOver({ timeoutMs }).then(() => consumer.disconnect()),
    ...exports.companions.map(companion => companion.disconnect()),
  ])
  process.exit()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
