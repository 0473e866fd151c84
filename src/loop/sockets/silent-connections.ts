import type { KafkaJSConnection } from '../../kafkajs/internals'
import { Alarm } from '../../support/alarm'
import type { InBackground } from '../../support/background'
import { remove } from '../../support/lists'
import { maxDelayMs, now, timers } from '../../support/timing'

/** How long a response may take to begin before its connection is closed. Capped at a third of the session timeout. */
const silenceMs = 5000
/**
 * The response timeout while an OffsetCommit is in flight. It exceeds the 5 s for which a coordinator may wait for its
 * replicas (offsets.commit.timeout.ms). If the connection were closed sooner, the abandoned commit could still be
 * stored, and overwrite a newer commit that was sent on the next connection.
 */
const commitMs = 6000
/** How long a timeout stays raised for a slow broker. It must expire, because it delays noticing a dead connection. */
const rememberMs = 30_000

/**
 * The raised response timeouts of one slow but live broker, so that its connections are not closed again and again. A
 * timeout is stored for each API (Fetch, Metadata, ...) that was slow, and the longest one applies to all requests.
 */
class LearnedTimeouts {
  private readonly byApi = new Map<string, { ms: number; expiresAt: number; isGuess: boolean }>()

  longestAt(time: number): number {
    let longest = 0
    for (const { ms, expiresAt } of this.byApi.values()) if (time < expiresAt) longest = Math.max(longest, ms)
    return longest
  }

  /**
   * Doubles the timeout. That is a guess, because it is not known whether the broker was slow or the connection dead.
   */
  timedOut(apiName: string, afterMs: number): void {
    this.byApi.set(apiName, { ms: 2 * afterMs, expiresAt: now() + rememberMs, isGuess: true })
  }

  /**
   * Sets the timeout to twice the time of a slow response. A quick response lowers the timeout only if the timeout was
   * a guess, because a broker may be slow for only some requests.
   */
  responded(apiName: string, afterMs: number, usualMs: number): void {
    if (2 * afterMs > usualMs || this.byApi.get(apiName)?.isGuess)
      this.byApi.set(apiName, { ms: 2 * afterMs, expiresAt: now() + rememberMs, isGuess: false })
  }
}

/** Returns a function that makes the `SilenceWatch` of a new connection. The watches share what they have learned. */
export function silenceWatches(sessionMs: () => number, inBackground: InBackground) {
  const byBroker = new Map<string, LearnedTimeouts>()
  const usualMs = () => Math.min(silenceMs, sessionMs() / 3 || silenceMs)
  const learnedOf = (broker: string) => {
    if (!byBroker.has(broker)) byBroker.set(broker, new LearnedTimeouts())
    return byBroker.get(broker)!
  }
  return (connection: KafkaJSConnection): SilenceWatch => {
    // Forget a broker's timeouts only well after they have expired, because they still apply to requests sent earlier.
    for (const [broker, timeouts] of byBroker) if (timeouts.longestAt(now() - rememberMs) === 0) byBroker.delete(broker)
    return new SilenceWatch(connection, () => learnedOf(connection.broker), usualMs, inBackground)
  }
}

interface Sent {
  readonly api: { readonly apiName: string }
  /** For how long the request lets the broker hold the response back. */
  readonly waitMs: number
  readonly sentAt: number
}

/** One period of waiting for the first bytes of the oldest request's response. Times are by `now()`. */
interface Silence {
  readonly since: number
  readonly bytesRead: number | undefined
  readonly limitMs: number
  readonly dueAt: number
  /** If the alarm rings after this, the process was blocked or suspended. */
  readonly lateAt: number
}

/**
 * JoinGroup and SyncGroup wait for other members, and SaslAuthenticate for an identity provider. `ServiceFunctions`
 * limits the time to authenticate.
 */
const waitForOthers = ['JoinGroup', 'SyncGroup', 'SaslAuthenticate']

/** For how long a healthy broker may hold a response back. */
const mayWaitMs = ({ api, waitMs }: Sent) => (waitForOthers.includes(api.apiName) ? maxDelayMs : waitMs)

/**
 * Works around a bug of kafkajs: a connection that has died without being closed counts as open for ever, so one
 * request after another waits on it for the whole `requestTimeout`. This class closes a connection if a response is a
 * few seconds overdue and no bytes arrive. The next request then opens a new socket. It is used only for this package's
 * own connections, whose requests are retried.
 */
export class SilenceWatch {
  /** Oldest first. A broker responds in the order of the requests, so only the oldest request is timed. */
  private readonly inFlight: Sent[] = []
  private silence: Silence | undefined
  private oldestSince = 0
  private throttledUntil = Number.NEGATIVE_INFINITY
  /** When the process was last seen to be blocked. A request's duration then says nothing about the broker's speed. */
  private blockedAt = Number.NEGATIVE_INFINITY
  private readonly alarm = new Alarm(time => {
    const { silence } = this
    if (!silence) return
    if (time < silence.dueAt) this.alarm.ringBy(silence.dueAt)
    // Node runs timers before it reads sockets. `setImmediate` lets it read any waiting bytes before the check.
    else timers.setImmediate(() => this.inBackground(() => silence === this.silence && this.check(silence)))
  })

  constructor(
    private readonly connection: KafkaJSConnection,
    private readonly learned: () => LearnedTimeouts,
    private readonly usualMs: () => number,
    private readonly inBackground: InBackground,
  ) {}

  sent(request: Sent): void {
    if (this.inFlight.push(request) === 1) this.watchOldest((this.oldestSince = request.sentAt))
  }

  answered(request: Sent, time: number): void {
    if (time <= (this.silence?.lateAt ?? time) && this.blockedAt <= this.oldestSince)
      this.learned().responded(request.api.apiName, time - this.oldestSince - mayWaitMs(request), this.usualMs())
    this.ended(request, time)
  }

  /** Called if the broker reads no further request until `time`, because the client exceeds a quota. */
  throttled(time: number): void {
    this.throttledUntil = time
  }

  ended(request: Sent, time = now()): void {
    remove(this.inFlight, request)
    this.watchOldest((this.oldestSince = time))
  }

  /** Forgets the requests in flight too, because rejecting one of them would set the alarm for the next. */
  close(): void {
    this.inFlight.length = 0
    this.silence = undefined
    this.alarm.clear()
  }

  private get hasCommit(): boolean {
    return this.inFlight.some(({ api }) => api.apiName === 'OffsetCommit')
  }

  private watchOldest(since: number): void {
    const oldest = this.inFlight[0]
    this.silence = undefined
    if (!oldest) return
    const limitMs = Math.max(this.hasCommit ? commitMs : this.usualMs(), this.learned().longestAt(this.oldestSince))
    const dueAt = since + limitMs + mayWaitMs(oldest)
    this.silence = { since, bytesRead: this.connection.socket?.bytesRead, limitMs, dueAt, lateAt: dueAt + limitMs / 4 }
    this.alarm.ringBy(dueAt)
  }

  private check({ since, bytesRead, limitMs, lateAt }: Silence): void {
    const { socket } = this.connection
    const oldest = this.inFlight[0]!
    const isLate = now() > lateAt
    if (isLate) this.blockedAt = now()
    const wasThrottled = this.throttledUntil > now() - limitMs - mayWaitMs(oldest)
    // The timeout restarts if bytes have arrived, the broker has throttled this client, or the alarm rang very late.
    // That means that this process was blocked or suspended, perhaps before it even sent the request.
    if (socket?.bytesRead !== bytesRead || wasThrottled || isLate) this.watchOldest(now())
    // An OffsetCommit was sent during this silence, so the longer timeout `commitMs` applies.
    else if (limitMs < commitMs && this.hasCommit) this.watchOldest(since)
    else {
      this.learned().timedOut(oldest.api.apiName, limitMs)
      // Destroying the socket with an error makes kafkajs log a connection error, and reject the requests in flight.
      socket?.destroy(
        Object.assign(new Error(`no response for ${Math.round(limitMs / 1000)} s`), { code: 'ETIMEDOUT' }),
      )
    }
  }
}
