/** Runs a Kafka with the examples' topics and some traffic, until SIGINT or SIGTERM. */
import { startKafka } from '../test/support/kafka'
import { chooseKafka, describeChoice } from '../test/support/kafka/choose'
import { createExampleTopic, type Program, startProgram } from '../test/support/program'
import { runMain } from '../test/support/run-main'

async function main(): Promise<number> {
  const signalled = new Promise(resolve => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, resolve)
  })
  const choice = await chooseKafka()
  console.log(`Kafka in ${describeChoice(choice)}`)
  const kafka = await startKafka({}, choice)
  const env = { BROKERS: kafka.brokers.join(',') }
  const programs: Program[] = []
  try {
    for (const topic of ['orders', 'payments']) {
      await createExampleTopic({ ...env, TOPIC: topic })
      programs.push(startProgram('orders/producer.js', { ...env, TOPIC: topic }))
    }
    console.log(`
Orders and payments are written, 12 partitions each. In other terminals:

  export BROKERS=${env.BROKERS}
  node examples/minimal.js

Ctrl-C ends it.`)
    await signalled
  } finally {
    await Promise.all(programs.map(program => program.end('SIGKILL')))
    await kafka.remove()
  }
  return 0
}

runMain(main)
