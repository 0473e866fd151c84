import { remove } from './lists'
import { maxDelayMs, now, timers } from './timing'

/**
 * A timer for deadlines that are rarely reached. Setting and clearing one of Node's timers for each request costs more
 * than the request's encoding. So an alarm is never postponed: it rings at the earliest time that was asked for, and
 * its owner then checks what is due, and asks again for the rest. It does not keep the process alive.
 */
export class Alarm {
  private timer: NodeJS.Timeout | undefined
  private at = Number.POSITIVE_INFINITY

  /** @param ring gets the present time, by `now()`. That is never before the time that was asked for. */
  constructor(private readonly ring: (time: number) => void) {}

  /** Makes the alarm ring no later than `time`, a value of `now()`. */
  ringBy(time: number): void {
    if (!(time < this.at)) return
    timers.clearTimeout(this.timer)
    const from = now()
    this.at = Math.min(time, from + maxDelayMs)
    this.timer = timers.setTimeout(this.fire, Math.max(0, this.at - from)).unref()
  }

  clear(): void {
    timers.clearTimeout(this.timer)
    this.at = Number.POSITIVE_INFINITY
  }

  private readonly fire = (): void => {
    const time = Math.max(now(), this.at)
    this.at = Number.POSITIVE_INFINITY
    this.ring(time)
  }
}

interface Watched {
  dueAt: number
  readonly everyMs: number
  readonly onOverdue: () => void
}

/** Watches responses that may become overdue, with one `Alarm` for all. */
export class OverdueWatch {
  private readonly awaited: Watched[] = []
  private readonly alarm = new Alarm(time => this.check(time))

  /** Calls `onOverdue` after `dueMs`, and again every `everyMs`, until the result is passed to `end()`. */
  begin(dueMs: number, everyMs: number, onOverdue: () => void): Watched {
    const awaited = { dueAt: now() + dueMs, everyMs, onOverdue }
    this.awaited.push(awaited)
    this.alarm.ringBy(awaited.dueAt)
    return awaited
  }

  end(awaited: Watched): void {
    remove(this.awaited, awaited)
  }

  /** Clears the timer. Call it when no response is awaited any more. */
  close(): void {
    this.alarm.clear()
  }

  private check(time: number): void {
    for (const each of this.awaited) {
      if (each.dueAt <= time) {
        each.dueAt = time + each.everyMs
        // Node runs timers before it reads sockets, so in a busy process the awaited response may have arrived but be
        // unread. `setImmediate` lets Node read the sockets first, which avoids a needless `onOverdue` call.
        timers.setImmediate(() => this.awaited.includes(each) && each.onOverdue())
      }
      this.alarm.ringBy(each.dueAt)
    }
  }
}

/** Waits for `promise`. Until it has settled, calls `onOverdue` every `everyMs`. */
export async function whileOverdue<Value>(
  promise: Promise<Value>,
  everyMs: number,
  onOverdue: () => void,
): Promise<Value> {
  const watch = new OverdueWatch()
  const awaited = watch.begin(everyMs, everyMs, onOverdue)
  try {
    return await promise
  } finally {
    watch.end(awaited)
    watch.close()
  }
}
