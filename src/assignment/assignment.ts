import type { KnownTopics } from '../cluster/known-topics'
import type { AssignorOptions } from '../options'
import type { Reporter } from '../report/reporter'
import { Leader } from './leader'
import { type Holdings, Subscription } from './subscription'
import { type MetadataSource, Topics } from './topics'

/** What each loop provides for its assignments. */
interface Parts {
  readonly cluster: KnownTopics
  readonly coordinator: MetadataSource & { readonly generation: number; readonly memberId: string }
  readonly partitions: Holdings
  readonly reporter: Reporter
  /** Leaves out the topics whose `subscribe()` has failed. */
  readonly readable?: ((topics: readonly string[]) => readonly string[]) | undefined
}

/** Creates the objects with which a consumer claims, plans and counts, whichever loop it runs. They outlast a `run()`. */
export function createAssignment({ cluster, coordinator, partitions, reporter, readable }: Parts) {
  const topics = new Topics(coordinator)
  const subscription = new Subscription(partitions, cluster, readable)
  const leader = new Leader(topics, coordinator, reporter, cluster.added, subscription)
  const configure = (strategies: readonly string[], options: AssignorOptions) => {
    leader.configure(options)
    subscription.configure(strategies, options)
  }
  return { cluster, topics, subscription, leader, reporter, configure } as const
}

export type Assignment = ReturnType<typeof createAssignment>
