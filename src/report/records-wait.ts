import { type LogLine, list } from './log-lines'

/** Why a partition's records wait, as far as its consumer knows. */
export type WaitCause =
  | { readonly cause: 'paused'; readonly since: Date }
  | { readonly cause: 'stalled'; readonly stall: string }
  | { readonly cause: 'transaction' | 'unresolved' | 'behind' }

export type LongWait = WaitCause & {
  readonly partition: { readonly name: string; readonly topic: string; readonly id: number }
  readonly waitMs: number
}

function explain(wait: LongWait): string {
  const { name } = wait.partition
  switch (wait.cause) {
    case 'paused':
      return `The application has kept ${name} paused since ${wait.since.toISOString()}`
    case 'stalled':
      return `The cause is a stall: ${wait.stall}`
    case 'transaction':
      return `${name} cannot be read beyond an open transaction, until its producer ends it or its transactionTimeout has passed`
    case 'unresolved':
      return `The handler of ${name} gets the same record again and again, because it does not resolve it, or seeks back to it`
    case 'behind':
      return 'The consumer handles records, but is behind'
  }
}

/** Builds the log line `records-wait`, for partitions with the same cause. The longest wait has to come first. */
export function recordsWaitLine(waits: readonly LongWait[], everyMinutes: number): LogLine {
  const longest = waits[0]!
  const { partition, waitMs, cause } = longest
  const names = list(waits.map(each => each.partition.name))
  const minutes = `${waits.length > 1 ? 'up to ' : ''}${Math.floor(waitMs / 60_000)} minutes`
  const message = `Records have waited for ${minutes} in ${names}. ${explain(longest)}. A topic's wait is logged once in ${everyMinutes} minutes`
  return { event: 'records-wait', topic: partition.topic, partition: partition.id, waitMs, cause, message }
}
