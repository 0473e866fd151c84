import { Gains } from '../../assignment/gains'
import { Leader } from '../../assignment/leader'
import { Subscription } from '../../assignment/subscription'
import { Topics } from '../../assignment/topics'
import type { Cluster } from '../../cluster/cluster'
import type { Reporter } from '../../report/reporter'
import type { InBackground } from '../../support/background'
import { AssignedCalls } from './assigned-calls'
import { Callbacks } from './callbacks'
import { Coordinator } from './coordinator'
import { Partitions } from './partitions'

/** Creates the objects that exist once per kafkajs consumer, and are reused by every `consumer.run()` and restart. */
export function createGroup(cluster: Cluster, reporter: Reporter, inBackground: InBackground) {
  const coordinator = new Coordinator(cluster, reporter.groupId, inBackground)
  const topics = new Topics(coordinator)
  const partitions = new Partitions(({ name, phase }) => reporter.stateChanged(name, phase))
  const subscription = new Subscription(partitions, cluster)
  const gains = new Gains(subscription, cluster)
  const leader = new Leader(topics, coordinator, reporter, cluster, gains, subscription)
  const assignedCalls = new AssignedCalls()
  const callbacks = new Callbacks(reporter, assignedCalls)
  return {
    cluster,
    coordinator,
    topics,
    partitions,
    subscription,
    gains,
    leader,
    callbacks,
    assignedCalls,
    reporter,
    inBackground,
  } as const
}

export type Group = ReturnType<typeof createGroup>
