// Shared by the measured processes. They are plain JavaScript, so that they load nothing but their Kafka client.

/** Milliseconds on the clock that all processes of a machine share. */
exports.now = () => Number(process.hrtime.bigint()) / 1e6

/** CPU time of this process so far, user and system, of all threads. */
exports.cpuSeconds = () => {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1e6
}

// Sampled, because on Linux the maxRSS of a process starts at that of its parent.
let peakBytes = 0
setInterval(() => (peakBytes = Math.max(peakBytes, process.memoryUsage.rss())), 50)
exports.peakMegabytes = () => peakBytes / 2 ** 20

/** A kafkajs consumer; the contender is 'stock' or 'ours'. */
exports.kafkajsConsumer = (contender, client, options) => {
  const { Kafka, logLevel } = require('kafkajs')
  const partitionAssigners =
    contender === 'ours' ? [require('kafkajs-sticky-assignor').cooperativeStickyAssignor()] : undefined
  const consumer = new Kafka({ ...client, logLevel: logLevel.NOTHING }).consumer({ ...options, partitionAssigners })
  consumer.on(consumer.events.CRASH, ({ payload }) => console.error(`${contender} crashed: ${payload.error}`))
  return consumer
}

/** Runs the commands that the parent process sends through `Child` (child.ts), and exits when the parent does. */
exports.serve = commands => {
  process.on('message', async ({ command, argument }) => process.send({ result: await commands[command](argument) }))
  process.on('disconnect', () => process.exit())
}
