/** Runs a Kafka with the examples' topics and some traffic, until SIGINT or SIGTERM. Then watchdog.ts removes both. */
import { once } from 'node:events'
import { parseArgs } from 'node:util'
import { ask } from '../test/support/broker-view'
import { cleanEnvironment } from '../test/support/environment.cjs'
import { freePort, isFree } from '../test/support/kafka/ports'
import { startExampleTraffic } from '../test/support/program'
import { runMain } from '../test/support/run-main'
import { createTopics } from '../test/support/topics'
import { temporaryDirectory } from '../test/support/watchdog'
import { setupOptions, startBroker } from './setup'

/** The port to which the README's example connects. */
const usualPort = 9092

cleanEnvironment()
runMain(async args => {
  parseArgs({ args, options: setupOptions })
  const port = (await isFree(usualPort)) ? usualPort : await freePort()
  const kafka = await startBroker({ ports: [port] })
  const BROKERS = kafka.brokers.join(',')
  for (const TOPIC of ['orders', 'payments']) await startExampleTraffic({ BROKERS, TOPIC })
  await ask(kafka, admin => createTopics(admin, { invoices: 12 }))
  // The files of examples/cache.js hold offsets of this broker's topic, so they must not outlive the broker.
  const STORE = temporaryDirectory('store')
  if (port !== usualPort) console.log(`\nPort ${usualPort} is in use. The README's example needs BROKERS=${BROKERS}.`)
  console.log(`
Orders and payments are written, 12 partitions each. In other terminals:

  export BROKERS=${BROKERS} STORE=${STORE}
  node --import=tsx examples/consumer.mts

Ctrl-C ends it.`)
  await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')])
  return 0
})
