// A test member that consumes with @platformatic/kafka and this package's assigner. It follows docs/leaving-kafkajs.md.

import { setTimeout as sleep } from 'node:timers/promises'
import { Consumer } from '@platformatic/kafka'
import { cooperativeStickyAssigner } from 'kafkajs-sticky-assignor/platformatic'
import { handle, report, serve } from '../../../test/support/member-process.cjs'

serve(({ brokers, clientId, groupId, topics }) => {
  let stream
  let handling = Promise.resolve()
  let rebalancing = true

  const consumer = new Consumer({
    clientId,
    groupId,
    bootstrapBrokers: brokers,
    protocols: [{ name: 'cooperative-sticky', version: 3 }],
    partitionAssigner: cooperativeStickyAssigner(),
    autocommit: false,
    sessionTimeout: 6000,
    rebalanceTimeout: 20_000,
    heartbeatInterval: 500,
    maxWaitTime: 250,
    // @platformatic/kafka awaits this callback before each JoinGroup. Waiting here (for up to 3 s) lets the running record
    // handler finish before its partition can move to another member.
    async protocolsMetadata() {
      rebalancing = true
      await Promise.race([handling, sleep(3000)])
      return Buffer.alloc(0)
    },
  })
  consumer.on('consumer:group:join', ({ memberId, isLeader, assignments }) => {
    // Clear the stream's fetch positions. Otherwise a partition without a committed offset would resume where fetching stopped,
    // and the records that `run()` below dropped during the rebalance would never be handled.
    stream?.offsetsToFetch.clear()
    rebalancing = false
    report('join', {
      memberId,
      leader: isLeader,
      protocol: 'cooperative-sticky',
      assignment: Object.fromEntries(assignments.map(({ topic, partitions }) => [topic, partitions])),
    })
  })

  async function handleAndCommit(message) {
    await handle(message)
    const { topic, partition, offset, leaderEpoch } = message
    // The commit fails if the partition has moved. The error is only printed, because the new owner handles the record again.
    await consumer
      .commit({ offsets: [{ topic, partition, offset: offset + 1n, leaderEpoch }] })
      .catch(error => console.error(error))
  }

  return {
    async run() {
      stream = await consumer.consume({ topics, mode: 'committed', fallbackMode: 'earliest' })
      for await (const message of stream) {
        // Drop records during a rebalance, because their partition may move. If it stays, they are fetched again after the join.
        if (rebalancing) continue
        handling = handleAndCommit(message)
        await handling
      }
    },
    async disconnect() {
      rebalancing = true
      await handling
      await consumer.close(true)
    },
  }
})
