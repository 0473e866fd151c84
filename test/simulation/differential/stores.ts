// What the scripts need whose services store their records, and are judged by what their database holds in the end.
import type { EachBatchPayload, EachMessagePayload } from 'kafkajs'
import { rebalanceEvents } from '../driver/events'
import type { Service, ServiceOptions } from '../driver/service'
import { at, sleep, topic } from './helpers'
import type { Setup, Testbed } from './testbed'

export type Row = { partition: number; offset: number }
export const rowOf = ({ partition, message }: EachMessagePayload): Row => ({
  partition,
  offset: Number(message.offset),
})
export const rowsOf = ({ batch: { partition, messages } }: EachBatchPayload) =>
  messages.map(({ offset }) => ({ partition, offset: Number(offset) }))
/** The offsets to commit when these rows are stored. */
export const offsetsAfter = (...rows: Row[]) => [
  ...new Map(rows.map(({ partition, offset }) => [partition, at(offset + 1, partition)])).values(),
]

export class Database {
  isDown = false
  readonly rows: Row[] = []
  constructor(private readonly sim: Testbed) {}

  write(...rows: Row[]) {
    if (this.isDown) throw new Error('the database is down')
    this.rows.push(...rows)
  }
  async outage(ms: number) {
    this.isDown = true
    await sleep(ms)
    this.isDown = false
  }
  readonly nextOffset = (partition: number) =>
    Math.max(0, ...this.rows.filter(row => row.partition === partition).map(({ offset }) => offset + 1))

  get lost() {
    return this.sim.sent - this.distinct
  }
  get repeated() {
    return this.rows.length - this.distinct
  }
  private get distinct() {
    return new Set(this.rows.map(({ partition, offset }) => `${partition}@${offset}`)).size
  }
}

const counted = 'the checker sees handler calls, and the script counts what is stored'
export const judgedByDatabase: NonNullable<Setup['breaks']> = {
  lost: counted,
  skipped: counted,
  foreignCommit: counted,
  repeatedWithoutCause: counted,
  repeatedAfterCommit: counted,
  commitWentBack: counted,
}

/** Creates the testbed of a script that counts lost and repeated records in a `Database`, in place of the checker. */
export function withDatabase(testbed: (setup: Setup) => Testbed, setup: Setup) {
  const sim = testbed({ breaks: judgedByDatabase, ...setup })
  return { sim, database: new Database(sim) }
}

export const withoutListeners = (sim: Testbed, options?: ServiceOptions) => sim.service(options, rebalanceEvents)
/** Adds a GROUP_JOIN listener that only logs. `service.assigned` needs that log. */
export const logsJoins = (service: Service) => service.on('GROUP_JOIN', event => service.record('GROUP_JOIN', event))

export interface Seeking extends ServiceOptions {
  /** How long the query for the offsets takes. */
  queryMs?: number
  /** Seeks in a GROUP_JOIN listener with the package too. */
  inListener?: boolean
}

/** A service that seeks when it gets partitions: in `onPartitionsAssigned`, or with stock in a GROUP_JOIN listener. */
export function seekingService(sim: Testbed, offsetOf: (partition: number) => number, seeking: Seeking = {}): Service {
  const { queryMs = 0, inListener = false, ...options } = seeking
  const seek = async ({ [topic]: ids = [] }: Record<string, readonly number[]>) => {
    const offsets = ids.map(id => at(offsetOf(id), id))
    if (queryMs) await sleep(queryMs)
    for (const offset of offsets) service.consumer.seek(offset)
  }
  const assignor = { ...options.assignor }
  if (!inListener) assignor.onPartitionsAssigned = ({ partitions }) => seek(partitions)
  const service = withoutListeners(sim, { ...options, assignor })
  return service.assignor && !inListener ? service : service.on('GROUP_JOIN', event => seek(event.memberAssignment))
}
