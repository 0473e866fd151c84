import type { Commits } from './commits/commits'
import type { PartitionState } from './partition-state'
import type { Seeks } from './positions/seeks'
import type { Starts } from './positions/starts'

/**
 * Makes the last commits of partitions that the member gives up, so that their next owner starts at the right offset.
 * That is the target of a pending seek, or the offset after the handled records, or else the offset at which reading
 * began. Resolves when all these commits have succeeded or failed, or the partitions are lost.
 */
export async function makeLastCommits(
  states: readonly PartitionState[],
  { seeks, starts, commits }: { seeks: Seeks; starts: Starts; commits: Commits },
): Promise<void> {
  for (const state of states) seeks.releasing(state)
  commits.autoCommitIdlePartitions()
  for (const state of states) starts.releasing(state)
  commits.queue.send()
  while (states.some(state => state.partition.phase !== 'gone' && commits.isPending(state)))
    await commits.queue.changed.wait()
}
