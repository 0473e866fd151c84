'use strict'
// A service that stores each offset together with its result, so that no record counts twice, even after a crash.
// Here the store is a file per partition, in a folder all members share. A real service uses a database transaction.
const { mkdir, readFile, rename, writeFile } = require('node:fs/promises')
const { hostname, tmpdir } = require('node:os')
const { join } = require('node:path')
const { Kafka } = require('kafkajs')
const { cooperativeStickyAssignor } = require('kafkajs-sticky-assignor')

const groupId = 'own-offsets'
const folder = process.env.STORE ?? join(tmpdir(), groupId)

async function load(topic, partition) {
  try {
    return JSON.parse(await readFile(join(folder, `${topic}-${partition}`), 'utf8'))
  } catch (error) {
    if (error.code === 'ENOENT') return { offset: '0', orders: 0 }
    throw error
  }
}

async function save(topic, partition, row) {
  const file = join(folder, `${topic}-${partition}`)
  await writeFile(`${file}.new`, JSON.stringify(row))
  await rename(`${file}.new`, file)
}

// Seeks each newly assigned partition to the offset in the store. The package calls this after the partition's previous
// owner has finished with it, and fetches the partition only after this function has returned.
// It loads everything first and then seeks, because a seek counts even if the call fails afterwards.
async function onPartitionsAssigned({ partitions }) {
  const targets = []
  for (const [topic, ids] of Object.entries(partitions))
    for (const partition of ids) targets.push({ topic, partition, offset: (await load(topic, partition)).offset })
  for (const target of targets) consumer.seek(target)
}

const brokers = (process.env.BROKERS ?? '127.0.0.1:9092').split(',')
const kafka = new Kafka({ clientId: `${hostname()}-${process.pid}`, brokers })
// Nothing is committed to Kafka. Without the second option, a GROUP_JOIN listener would rewind the kept partitions.
const assignor = cooperativeStickyAssignor({ onPartitionsAssigned, serviceKeepsUncommittedRecords: true })
const consumer = kafka.consumer({ groupId, partitionAssigners: [assignor] })

async function main() {
  await mkdir(folder, { recursive: true })
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({
    autoCommit: false,
    eachMessage: async ({ topic, partition, message }) => {
      const { orders } = await load(topic, partition)
      await save(topic, partition, { orders: orders + 1, offset: String(BigInt(message.offset) + 1n) })
      console.log(`${topic}-${partition}@${message.offset} is order ${orders + 1} of its partition`)
    },
  })
}

async function stop() {
  await assignor.handOver()
  await consumer.disconnect()
}
process.once('SIGTERM', stop).once('SIGINT', stop)

main()
