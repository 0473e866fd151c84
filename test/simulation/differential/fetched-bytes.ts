// Counts the bytes of records that the brokers send.
import type { Exchange } from '../kafka/cluster'
import { sum } from './helpers'
import type { Testbed } from './testbed'

/** 0 for anything but the response to a Fetch. */
export function fetchedBytesOf({ api, response }: Exchange): number {
  const topics = (api === 'Fetch' && response?.topics) || []
  return sum(topics.flatMap(({ partitions = [] }) => partitions.map(each => each.records?.length ?? 0)))
}

export function countFetchedBytes(sim: Testbed) {
  const fetched = { bytes: 0 }
  sim.cluster.onExchange = exchange => void (fetched.bytes += fetchedBytesOf(exchange))
  return fetched
}
