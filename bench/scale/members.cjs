// A child process that `npm run bench:scale` measures. It runs several consumers, all members of the same large group.
const { monitorEventLoopDelay } = require('node:perf_hooks')
const { cpuSeconds, kafkajsConsumer, now, peakMegabytes, serve } = require('../live/measured.cjs')

const loopDelay = monitorEventLoopDelay({ resolution: 20 })
const consumers = []
const lastJoins = new Map()
let records = 0
let crashes = 0

async function startMember(name, { contender, brokers, topics }) {
  // kafkajs' default connection timeout of one second is too short when hundreds of consumers connect at once.
  const client = { brokers, clientId: name, connectionTimeout: 10_000 }
  const consumer = kafkajsConsumer(contender, client, { groupId: contender })
  consumers.push(consumer)
  consumer.on(consumer.events.CRASH, () => crashes++)
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
    const partitions = Object.entries(payload.memberAssignment).flatMap(([topic, ids]) =>
      ids.map(id => `${topic}-${id}`),
    )
    lastJoins.set(name, { name, at: now(), partitions })
  })
  await consumer.connect()
  await consumer.subscribe({ topics })
  await consumer.run({ eachMessage: async () => records++ })
}

serve({
  async start({ names, ...group }) {
    const started = names.map(name => startMember(name, group))
    // Event loop delays are measured only from here on, so that loading kafkajs in `startMember` does not count as a delay.
    loopDelay.enable()
    await Promise.all(started)
  },
  async leave() {
    await Promise.all(consumers.splice(0).map(consumer => consumer.disconnect()))
    lastJoins.clear()
  },
  joins: () => [...lastJoins.values()],
  usage: () => ({
    stallMs: loopDelay.max / 1e6,
    megabytes: peakMegabytes(),
    cpuSeconds: cpuSeconds(),
    records,
    crashes,
  }),
})
