// A consumer of @platformatic/kafka with this package's planner, as docs/leaving-kafkajs.md has it.

import { setTimeout as sleep } from 'node:timers/promises'
import { Consumer } from '@platformatic/kafka'
import { cooperativeStickyAssigner } from 'kafkajs-sticky-assignor/platformatic'
import { handle, report, serve } from '../../../testkit/member-process.cjs'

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
    // The client awaits `protocolsMetadata` before it joins, so the record handler ends before its partition can move.
    async protocolsMetadata() {
      rebalancing = true
      await Promise.race([handling, sleep(3000)])
      return Buffer.alloc(0)
    },
  })
  consumer.on('consumer:group:join', ({ memberId, isLeader, assignments }) => {
    // A partition without a committed offset would resume at `offsetsToFetch`, which is past the records that `run()`
    // has dropped during the rebalance.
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
    // The commit fails if the partition has moved to another member, which then handles the record again.
    await consumer
      .commit({ offsets: [{ topic, partition, offset: offset + 1n, leaderEpoch }] })
      .catch(error => console.error(error))
  }

  return {
    async run() {
      stream = await consumer.consume({ topics, mode: 'committed', fallbackMode: 'earliest' })
      for await (const message of stream) {
        // This record was fetched before the rebalance. If its partition stays here, it is fetched again.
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
