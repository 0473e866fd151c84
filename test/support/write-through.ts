/** What happens to the pods of examples/postgres/write-through.js, both as it is and with a part taken out. */
import { movedBetween } from './broker-view'
import { type Edit, freezeInWrite, PARTITIONS, startWorking, type Testbed } from './postgres-recipe'
import type { Program } from './program'

/** With kafkajs' defaults, a freeze has to last 30 s, and each rebalance takes 5 s. */
export const shortTimeouts: Edit = [
  'write-through.js',
  'kafka.consumer({',
  '$& sessionTimeout: 10_000, heartbeatInterval: 500, maxWaitTimeInMs: 250,',
]

/**
 * Lets a second pod join one that has all rows in its cache, and sends each customer further orders. Returns how many
 * reads the database has logged since the join, for the `kept` and the `moved` partitions.
 */
export async function readsAfterJoin(bed: Testbed, folder?: string) {
  const env = { PGOPTIONS: '-c log_statement=all' }
  const first = await startWorking(bed, env, folder)
  const before = await bed.settled(1)
  const since = bed.database.log().length
  bed.start(env, folder)
  const moves = movedBetween(before, await bed.settled(2))
  await bed.send()
  await bed.expectEachRecordOnce()
  const log = bed.database.log().slice(since)
  const reads = [...log.matchAll(/SELECT .* FROM customer_orders.*\n.*\$1 = '(\d+)'/g)]
  const moved = reads.filter(([, customer]) => moves.includes(`${bed.topic}-${Number(customer) % PARTITIONS}`)).length
  return { first, kept: reads.length - moved, moved }
}

/** Freezes one of two pods until the other has changed every row. After its return, each customer orders again. */
export async function freezeAndReturn(bed: Testbed, pod: Program): Promise<void> {
  // If the pod froze in a heartbeat instead, kafkajs would not send another one as the pod wakes. The pod would then
  // handle the orders that it has missed, and so bring its cache up to date.
  await freezeInWrite(bed, pod, { pods: 2 })
  await bed.settled(1)
  await bed.send()
  await bed.expectEachRecordOnce()
  pod.child.kill('SIGCONT')
  await bed.settled(2)
  await bed.send()
}
