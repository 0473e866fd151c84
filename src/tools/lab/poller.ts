import { randomUUID } from 'node:crypto'
import { GroupConnection } from '../cluster/connection'
import { readGroup } from '../cluster/live-group'
import { CommandError } from '../command'
import type { ConnectionSettings } from '../connection-flags'
import { type GroupReport, reportOn } from '../inspect/report'

/** The report that `inspect` would print, with the Unix time in milliseconds at which it was taken. */
export type Snapshot = GroupReport & { readonly at: number }

/** The JSON response to `GET /live`. The live page (lab/view/live.tsx) polls that URL. */
export interface PollResponse {
  /** The last snapshot that was read successfully. It is out of date if `problem` is set. */
  readonly snapshot: Snapshot
  /** Why the latest attempt to read the group failed, or null if it succeeded. */
  readonly problem: string | null
  /** Milliseconds until the page should poll again. */
  readonly nextInMs: number
  /** Tells this run of the server from others at its address, which may have shown another group. */
  readonly runId: string
}

/**
 * The timeout of a read on open connections. A read waits for a rebalance to end, so a long timeout would freeze the
 * page during a rebalance. A read that has to connect gets all of `--timeout`, which a distant cluster can need.
 */
const SNAPSHOT_TIMEOUT_MS = 4_000

/** Reads a group on request. Each result is reused for `intervalMs`, so more browser tabs add no broker requests. */
export class GroupPoller {
  private readonly runId = randomUUID()
  private connection: GroupConnection | undefined
  private last: Snapshot | undefined
  private current: Promise<PollResponse> | undefined

  constructor(
    private readonly settings: ConnectionSettings,
    private readonly intervalMs: number,
  ) {}

  /** Returns a recent snapshot. If reading fails, returns the previous one, or throws a CommandError if it has none. */
  poll(): Promise<PollResponse> {
    this.current ??= this.read().finally(() => setTimeout(() => (this.current = undefined), this.intervalMs).unref())
    return this.current
  }

  private async read(): Promise<PollResponse> {
    const { settings, intervalMs: nextInMs, runId } = this
    const ms = this.connection ? Math.min(SNAPSHOT_TIMEOUT_MS, settings.timeoutMs) : settings.timeoutMs
    try {
      this.connection ??= new GroupConnection(settings)
      const group = await readGroup(this.connection, [], ms)
      this.last = { at: Date.now(), ...reportOn(group) }
      return { snapshot: this.last, problem: null, nextInMs, runId }
    } catch (error) {
      this.close()
      if (!this.last || !(error instanceof CommandError)) throw error
      return { snapshot: this.last, problem: error.message, nextInMs, runId }
    }
  }

  close(): void {
    this.connection?.close()
    this.connection = undefined
  }
}
