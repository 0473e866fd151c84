/** Runs a Kafka with the examples' topics and some traffic, until SIGINT or SIGTERM. Then watchdog.ts removes both. */
import { once } from 'node:events'
import { startKafka } from '../test/support/kafka'
import { startExampleTraffic } from '../test/support/program'
import { runMain } from '../test/support/run-main'

runMain(async () => {
  const BROKERS = (await startKafka({ announce: true })).brokers.join(',')
  for (const TOPIC of ['orders', 'payments']) await startExampleTraffic({ BROKERS, TOPIC })
  console.log(`
Orders and payments are written, 12 partitions each. In other terminals:

  export BROKERS=${BROKERS}
  node examples/minimal.js

Ctrl-C ends it.`)
  await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')])
  return 0
})
