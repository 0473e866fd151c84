/** The three brokers of a test that makes them fail. */
import { askUntil } from '../broker-view'
import type { KafkaNode, KafkaOptions, RunningKafka } from '../kafka'
import { fewThreads } from '../kafka/properties'
import { areInSync } from '../topics'

export const clusterOptions = (properties?: Record<string, string>): KafkaOptions => ({
  nodes: 3,
  // The controller notices a killed broker when its session expires, by default after 9 s.
  properties: { ...fewThreads, 'broker.session.timeout.ms': '6000', 'min.insync.replicas': '2', ...properties },
})

/** Returns the coordinator of all groups: the leader of the only partition of __consumer_offsets. */
export const coordinatorOf = (kafka: RunningKafka): Promise<KafkaNode> =>
  askUntil(kafka, 'that groups have a coordinator', async admin => {
    const { topics } = await admin.fetchTopicMetadata({ topics: ['__consumer_offsets'] })
    return kafka.nodes.find(({ id }) => id === topics[0]!.partitions[0]!.leader)
  })

/** Finds the active controller in the brokers' logs. With KRaft, a Metadata response names a random broker instead. */
export async function controllerOf({ nodes }: RunningKafka): Promise<KafkaNode> {
  const logs = await Promise.all(nodes.map(node => node.log()))
  const epochs = logs.map(log => Number([...log.matchAll(/the active controller at epoch (\d+)/g)].at(-1)?.[1] ?? 0))
  if (epochs.every(epoch => epoch === 0)) throw new Error('no broker has logged that it is the active controller')
  return nodes[epochs.indexOf(Math.max(...epochs))]!
}

/** Waits until all replicas are in sync. Only then can another broker fail without making partitions unavailable. */
export const inSync = (kafka: RunningKafka, topic: string) =>
  askUntil(kafka, 'that all replicas are in sync', admin => areInSync(admin, [topic, '__consumer_offsets']))
