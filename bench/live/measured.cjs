// Helpers for the child processes whose CPU and memory the benchmarks measure. Those processes are plain JavaScript, so that
// no TypeScript tooling adds to their figures.

/** The time in ms on the machine's monotonic clock. All processes share this clock, so their timestamps can be compared. */
exports.now = () => Number(process.hrtime.bigint()) / 1e6

/** Returns the CPU seconds that this process has used so far: user and system time of all its threads. */
exports.cpuSeconds = () => {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1e6
}

// The peak memory is found by sampling the resident set size every 50 ms. The operating system's own peak (maxRSS) would be
// wrong, because on Linux a child process inherits that value from its parent.
let peakBytes = 0
setInterval(() => (peakBytes = Math.max(peakBytes, process.memoryUsage.rss())), 50)
exports.peakMegabytes = () => peakBytes / 2 ** 20

/** Creates a kafkajs consumer: with this package's cooperative assignor if `contender` is 'ours', and without it if 'stock'. */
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
