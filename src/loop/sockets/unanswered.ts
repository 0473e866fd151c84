import { maxBackoffMs } from '../../cluster/failures'
import { Alarm } from '../../support/alarm'
import type { InBackground } from '../../support/background'
import { now } from '../../support/timing'
import type { Sender } from './exchange'

/** The longest pause between two attempts that belong together: a back-off, with its jitter. */
export const betweenAttemptsMs = 2 * maxBackoffMs

interface GivenUp {
  /** When the first attempt would have timed out, by `now()`. */
  readonly timesOutAt: number
  readonly emitTimeout: () => void
  readonly lastGivenUpAt: number
  readonly lastSender: Sender
}

/**
 * The requests to one broker that have lost their socket before `requestTimeout` was over. Services exit at
 * REQUEST_TIMEOUT, so it must come no sooner than with kafkajs: when that time is over, and the request is still being
 * repeated in vain. Any later request of the same API counts as a repeat.
 */
export class Unanswered {
  private readonly byApiKey = new Map<number, GivenUp>()
  private readonly alarm = new Alarm(time => this.inBackground(() => this.check(time)))

  /** @param isUnderWay whether that sender's request of that API may be repeated, or be waiting for a socket */
  constructor(
    private readonly isUnderWay: (apiKey: number, sender: Sender) => boolean,
    private readonly inBackground: InBackground,
  ) {}

  get isEmpty(): boolean {
    return this.byApiKey.size === 0
  }

  givenUp(apiKey: number, lastSender: Sender, timesOutAt: number, emitTimeout: () => void): void {
    if (!Number.isFinite(timesOutAt)) return
    this.byApiKey.set(apiKey, {
      timesOutAt,
      emitTimeout,
      ...this.byApiKey.get(apiKey),
      lastGivenUpAt: now(),
      lastSender,
    })
    this.alarm.ringBy(timesOutAt)
  }

  /** Called when a request has got its response, or has emitted REQUEST_TIMEOUT by itself. */
  ended(apiKey: number): void {
    if (this.byApiKey.delete(apiKey) && this.isEmpty) this.alarm.clear()
  }

  clear(): void {
    this.byApiKey.clear()
    this.alarm.clear()
  }

  private check(time: number): void {
    for (const [apiKey, { timesOutAt, emitTimeout, lastGivenUpAt, lastSender }] of this.byApiKey) {
      if (time < timesOutAt) this.alarm.ringBy(timesOutAt)
      else {
        this.byApiKey.delete(apiKey)
        if (time - lastGivenUpAt < betweenAttemptsMs || this.isUnderWay(apiKey, lastSender)) emitTimeout()
      }
    }
  }
}
