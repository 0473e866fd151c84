import { timers } from '../../../support/timing'

/** A crash loop is this many early crashes in a row. A crash is early if it comes within `earlyMs` of the start. */
export const loopCrashes = 3
const earlyMs = 60_000

/** The fields of a state file that are used to detect a crash loop. */
export interface CrashRecord {
  readonly clientId?: string
  /** The number of early crashes in a row, if the process that wrote the file crashes now. */
  readonly earlyDeaths?: number
  /**
   * True if the client id has stayed the same across a restart in this series of crashes. The client id then
   * distinguishes the restarts of this process from other processes on the host.
   */
  readonly keepsClientId?: boolean
}

/** Counts the early crashes in a row. Each process passes the count on to its restart, in its state file. */
export class EarlyCrashes {
  private crashed: CrashRecord | undefined
  private isYoung = true
  private timer: NodeJS.Timeout | undefined

  /** @param onChange called when this process has run for `earlyMs`, which ends the series of early crashes */
  constructor(
    private readonly client: { readonly clientId: string },
    private readonly onChange: () => void,
  ) {}

  /** The number of early crashes in a row before this process. */
  get count(): number {
    return this.crashed?.earlyDeaths ?? 0
  }

  get record(): CrashRecord {
    const { clientId } = this.client
    if (!this.isYoung) return { clientId }
    return { clientId, earlyDeaths: this.count + 1, keepsClientId: this.crashed?.clientId === clientId }
  }

  /** Whether this process may be the restart of the given crashed process. False once `continueFrom` was called. */
  mayBeRestartOf({ clientId, keepsClientId }: CrashRecord): boolean {
    return !this.crashed && (!keepsClientId || clientId === this.client.clientId)
  }

  continueFrom(crashed: CrashRecord): void {
    this.crashed = crashed
  }

  /**
   * Starts the `earlyMs` timer, unless it was already started. If the process crashes before the timer fires, the crash
   * counts towards a crash loop.
   */
  startClock(): void {
    this.timer ??= timers
      .setTimeout(() => {
        this.isYoung = false
        this.onChange()
      }, earlyMs)
      .unref()
  }

  resetClock(): void {
    timers.clearTimeout(this.timer)
    this.timer = undefined
  }
}
