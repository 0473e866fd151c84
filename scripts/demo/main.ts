/**
 * The demo: a stock kafkajs group and a group with this package read the same topic on a real Kafka. Both gain a
 * consumer, lose one, and go through a rolling deploy.
 */
import { parseArgs } from 'node:util'
import { Kafka, logLevel } from 'kafkajs'
import { startKafka } from '../../test/support/kafka'
import { chooseKafka, describeChoice } from '../../test/support/kafka/choose'
import { createExampleTopic, startProgram } from '../../test/support/program'
import { DemoGroup, topic } from './group'
import { printHeader, printStep } from './table'

const usage = `npm run demo -- [--assignor cooperative-sticky|sticky|range|roundrobin] [--partitions 12]
Kafka runs in a container where an engine has the image or can pull it, else as a process (Java 17+ and Maven).
Ends by itself, with status 0 only if no record was lost.`

const steps: [title: string, change: (group: DemoGroup) => unknown][] = [
  ['A, B and C start', group => group.start('A', 'B', 'C')],
  ['D is added', group => group.start('D')],
  ['B is killed', group => group.stop('B', 'SIGKILL')],
  ['Deploy: A restarts', group => group.restart('A')],
  ['Deploy: C restarts', group => group.restart('C')],
  ['Deploy: D restarts', group => group.restart('D')],
]

export async function main(argv: string[]): Promise<number> {
  const { values } = parseArgs({
    args: argv,
    options: {
      assignor: { type: 'string', default: 'cooperative-sticky' },
      partitions: { type: 'string', default: '12' },
      help: { type: 'boolean', short: 'h' },
    },
  })
  if (values.help) {
    console.log(usage)
    return 0
  }
  const choice = await chooseKafka()
  console.log(`Kafka in ${describeChoice(choice)}\n`)
  const kafka = await startKafka({}, choice)
  try {
    await run(kafka.brokers, values.assignor, Number(values.partitions))
    return 0
  } finally {
    await kafka.remove()
  }
}

async function run(brokers: string[], assignor: string, partitions: number): Promise<void> {
  const env = {
    BROKERS: brokers.join(','),
    TOPIC: topic,
    PARTITIONS: String(partitions),
    PER_SECOND: String(partitions * 5),
    // At debug level the example programs log each produced and handled record. The demo counts moves from those lines.
    LOG_LEVEL: 'debug',
  }
  await createExampleTopic(env)

  const admin = new Kafka({ clientId: 'demo', brokers, logLevel: logLevel.NOTHING }).admin()
  const groups = [
    new DemoGroup('stock kafkajs', admin, { ...env, GROUP: 'stock', ASSIGNOR: 'kafkajs' }),
    new DemoGroup(assignor, admin, { ...env, GROUP: 'with-assignor', ASSIGNOR: assignor }),
  ]
  const producer = startProgram('orders/producer.js', env, record => {
    if (record.event === 'produced') for (const group of groups) group.expectRecord(record)
  })
  try {
    await admin.connect()
    console.log(`Two groups read the ${partitions} partitions of "${topic}". Each consumer is a process.`)
    console.log(
      `One group is stock kafkajs. The other has this package's ${assignor} assignor, with groupInstanceId.\n`,
    )
    printHeader()
    for (const [title, change] of steps) printStep(title, await Promise.all(groups.map(group => group.measure(change))))
    await producer.end('SIGTERM')
    for (const group of groups) console.log(await group.summary())
  } finally {
    await Promise.all([producer.end('SIGKILL'), admin.disconnect(), ...groups.map(group => group.close())])
  }
}
