import { type ClusterSettings, GroupConnection } from '../cluster/connection'
import { readGroup } from '../cluster/group'
import { CommandError } from '../command'
import { type GroupReport, reportOn } from '../inspect/report'

/** A snapshot of a live group. */
export interface Snapshot extends GroupReport {
  /** When the snapshot was taken, as Unix time in milliseconds. */
  readonly at: number
}

/** The response to the live page's polling request. */
export interface PollResponse {
  /** The latest snapshot. */
  readonly snapshot: Snapshot
  /** Why the latest attempt to read the group failed, or null. */
  readonly problem: string | null
  /** Milliseconds until the page should poll again. */
  readonly nextInMs: number
}

/** The timeout for a snapshot. If a rebalance has not ended after half of this time, the group is shown as it is. */
const SNAPSHOT_TIMEOUT_MS = 4_000

/** Reads a group on demand, at most once per interval, however many pages are polling. */
export class GroupPoller {
  private connection: GroupConnection | undefined
  private last: Snapshot | undefined
  private current: Promise<PollResponse> | undefined

  constructor(
    private readonly settings: ClusterSettings,
    private readonly groupId: string,
    private readonly intervalMs: number,
  ) {}

  /** @throws CommandError if the group could never be read. */
  poll(): Promise<PollResponse> {
    const forget = () => {
      this.current = undefined
    }
    this.current ??= this.read().finally(() => setTimeout(forget, this.intervalMs).unref())
    return this.current
  }

  private async read(): Promise<PollResponse> {
    const { settings, intervalMs: nextInMs } = this
    const ms = this.last ? Math.min(SNAPSHOT_TIMEOUT_MS, settings.timeoutMs) : settings.timeoutMs
    try {
      this.connection ??= new GroupConnection(settings, this.groupId)
      const group = await readGroup(this.connection, [], ms)
      this.last = { at: Date.now(), ...reportOn(group) }
      return { snapshot: this.last, problem: null, nextInMs }
    } catch (error) {
      this.close()
      if (!this.last || !(error instanceof CommandError)) throw error
      return { snapshot: this.last, problem: error.message, nextInMs }
    }
  }

  close(): void {
    this.connection?.close()
    this.connection = undefined
  }
}
