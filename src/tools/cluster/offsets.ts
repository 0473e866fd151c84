/** Reads the ends of logs, for the lag and for the traffic of partitions. */

import { setTimeout as sleep } from 'node:timers/promises'
import { Topics } from '../../assignment/topics'
import { byName, byTopic } from '../../cluster/by-topic'
import type { MetadataResponse, OffsetsResponse } from '../../cluster/requests'
import { groupBy } from '../../support/lists'
import { CommandError } from '../command'
import type { GroupConnection } from './connection'
import { shortReason } from './failure'

/** By partition, such as `orders-3`, how far its log has grown in each of the equal parts of `seconds`. */
export interface Sample {
  readonly seconds: number
  readonly records: ReadonlyMap<string, readonly number[]>
}

/** Several parts tell a steady flow from one burst. */
export const sampleParts = 5

/** @throws CommandError if the end of any partition cannot be read. */
export async function sampleTraffic(connection: GroupConnection, topics: string[], seconds: number): Promise<Sample> {
  const read = () =>
    connection.run(async () => {
      const { response, failed } = await new Topics(connection.coordinator).read(topics)
      const { offsets, failures } = await readEndOffsets(connection, response)
      const [topic] = [...failed.keys(), ...failures.keys()]
      if (topic === undefined) return offsets
      const why = failures.get(topic) ?? 'it is gone, or needs the permission to DESCRIBE it'
      throw new CommandError('STICKY_ERR_CLUSTER', `--load: offsets of topic "${topic}" cannot be read: ${why}`)
    })
  const readings = [await read()]
  const start = performance.now()
  for (let part = 1; part <= sampleParts; part++) {
    await sleep(Math.max(0, start + (1000 * seconds * part) / sampleParts - performance.now()))
    readings.push(await read())
  }
  // A log can shrink, if it is truncated or its topic is created again.
  const growthOf = (name: string) =>
    readings.slice(1).map((ends, i) => Math.max(0, (ends.get(name) ?? 0) - (readings[i]!.get(name) ?? Infinity)))
  // The last reading also has the partitions that were added meanwhile.
  const records = new Map([...readings.at(-1)!.keys()].map(name => [name, growthOf(name)]))
  return { seconds: (performance.now() - start) / 1000, records }
}

/** Turns a response into pairs like `['orders-3', 120]`, omitting -1 (no offset). Throws on any partition's error. */
export const byPartition = (response: OffsetsResponse): [string, number][] =>
  [...byName(response)].flatMap(([name, { offset, error }]) => {
    if (error) throw error
    return Number(offset) < 0 ? [] : [[name, Number(offset)]]
  })

/** Asks the partition leaders for the end offsets, keyed like `orders-3`. `failures` has each failed topic's reason. */
export async function readEndOffsets({ cluster }: GroupConnection, metadata: MetadataResponse | undefined) {
  const { brokers = [], topicMetadata = [] } = metadata ?? {}
  const failures = new Map<string, string>()
  const all = topicMetadata.flatMap(({ topic, partitionMetadata }) =>
    partitionMetadata.map(each => ({ topic, ...each })),
  )
  const responses = [...groupBy(all, ({ leader }) => leader)].map(async ([nodeId, led]) => {
    const topics = byTopic(led, ({ partitionId }) => ({ partition: partitionId }))
    try {
      const leader = brokers.find(broker => broker.nodeId === nodeId)
      if (!leader) throw new CommandError('STICKY_ERR_CLUSTER', 'a partition has no leader')
      return byPartition(await cluster.send(leader, broker => broker.listOffsets({ topics })))
    } catch (error) {
      for (const { topic } of topics) failures.set(topic, shortReason(error))
      return []
    }
  })
  return { offsets: new Map((await Promise.all(responses)).flat()), failures }
}
