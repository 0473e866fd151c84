import { createAssignment } from '../../assignment/assignment'
import type { Cluster } from '../../cluster/cluster'
import type { Reporter } from '../../report/reporter'
import type { InBackground } from '../../support/background'
import { AssignedCalls } from './assigned-calls'
import { Callbacks } from './callbacks'
import { Coordinator } from './coordinator'
import { Partitions } from './partitions'

/** How the service has been seen to behave. A restart after a CRASH runs the same code, so this outlasts the run. */
export interface Habits {
  /** The topics whose records `eachBatch` has resolved out of order (see `ResolvedRecords`). */
  readonly poolTopics: Set<string>
  /** True once a GROUP_JOIN listener has called `resume()` (see `LastingPauses`). */
  resumesAtJoin: boolean
  /** By partition, the offset before which records would not come again, and since when (see `Fence`). */
  readonly unrepeatable: Map<string, Readonly<{ end: bigint; at: number }>>
  /**
   * By partition, the end of the records that the service may have had in a buffer when it lost the partition.
   * `isTwice` is true if another `PartitionState` than that with `index` has left records there too.
   */
  readonly buffered: Map<string, Readonly<{ end: number; index: number; isTwice: boolean }>>
}

/** Creates the objects that exist once per kafkajs consumer, and are reused by every `consumer.run()` and restart. */
export function createGroup(
  cluster: Cluster,
  reporter: Reporter,
  inBackground: InBackground,
  readable?: (topics: readonly string[]) => readonly string[],
) {
  const coordinator = new Coordinator(cluster, reporter.groupId, inBackground)
  const partitions = new Partitions(({ name, phase }) => reporter.stateChanged(name, phase))
  const assignment = createAssignment({ cluster, coordinator, partitions, reporter, readable })
  const assignedCalls = new AssignedCalls()
  const callbacks = new Callbacks(reporter, assignedCalls)
  /** For each partition that was given up since the last round, the last record that a handler got, and when. */
  const givenUp = new Map<string, Readonly<{ last: bigint; generation: number; wasAlone: boolean }>>()
  const habits: Habits = {
    poolTopics: new Set<string>(),
    resumesAtJoin: false,
    unrepeatable: new Map(),
    buffered: new Map(),
  }
  const own = { cluster, coordinator, partitions, callbacks, assignedCalls, givenUp, habits, inBackground }
  return { ...assignment, ...own } as const
}

export type Group = ReturnType<typeof createGroup>
