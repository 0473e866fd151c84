import { timers } from '../../timing'

/** A crash loop is this many deaths in a row, each within `earlyMs` of the start. */
export const loopCrashes = 3
const earlyMs = 60_000

/** What a note says about the deaths before it. */
export interface CrashRecord {
  readonly clientId?: string
  /** The number of early deaths in a row, should the note's process die now. */
  readonly earlyDeaths?: number
  /** True if the client id has outlasted a restart in this series, and so tells it from other processes of the host. */
  readonly keepsClientId?: boolean
}

/** Counts the processes in a row that have died soon after their start. Each passes the count on in its note. */
export class EarlyCrashes {
  private crashed: CrashRecord | undefined
  private isYoung = true
  private timer: NodeJS.Timeout | undefined

  /** @param onChange called when this process has lived for long enough to end the series */
  constructor(
    private readonly client: { readonly clientId: string },
    private readonly onChange: () => void,
  ) {}

  /** The number of early deaths in a row before this process. */
  get count(): number {
    return this.crashed?.earlyDeaths ?? 0
  }

  get record(): CrashRecord {
    const { clientId } = this.client
    if (!this.isYoung) return { clientId }
    return { clientId, earlyDeaths: this.count + 1, keepsClientId: this.crashed?.clientId === clientId }
  }

  /** Whether this process may be the restart of a dead one. It can be that of only one. */
  mayBeRestartOf({ clientId, keepsClientId }: CrashRecord): boolean {
    return !this.crashed && (!keepsClientId || clientId === this.client.clientId)
  }

  continueFrom(crashed: CrashRecord): void {
    this.crashed = crashed
  }

  /** Begins the time in which a death is early, unless it has begun. */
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
