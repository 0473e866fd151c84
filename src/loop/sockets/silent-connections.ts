import type { KafkaJSConnection, ProtocolRequest } from '../../kafkajs/internals'
import type { Step } from '../../kafkajs/steps'
import type { InBackground } from '../../support/background'
import { maxOf } from '../../support/lists'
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
    return maxOf(
      [...this.byApi.values()].map(({ ms, expiresAt }) => (time < expiresAt ? ms : 0)),
      0,
    )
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

/**
 * Works around a bug of kafkajs: a connection that has died without being closed counts as open for ever, so one
 * request after another waits on it for the whole `requestTimeout`. This workaround closes a connection if a response
 * is a few seconds overdue and no bytes arrive. The next request then opens a new socket. It is used only for this
 * package's own connections, whose requests are retried.
 */
export function closeSilentConnections(
  sessionMs: () => number,
  inBackground: InBackground,
): (connection: KafkaJSConnection) => Step<KafkaJSConnection['send']> {
  const byBroker = new Map<string, LearnedTimeouts>()
  const usualMs = () => Math.min(silenceMs, sessionMs() / 3 || silenceMs)
  const learnedOf = (broker: string) => {
    if (!byBroker.has(broker)) byBroker.set(broker, new LearnedTimeouts())
    return byBroker.get(broker)!
  }

  return connection => {
    // Forget a broker's timeouts only well after they have expired, because they still apply to requests sent earlier.
    for (const [broker, timeouts] of byBroker) if (timeouts.longestAt(now() - rememberMs) === 0) byBroker.delete(broker)
    /** Oldest first. A broker responds in the order of the requests, so only the oldest request is timed. */
    const inFlight: ProtocolRequest[] = []
    let timer: NodeJS.Timeout | undefined
    let oldestSince = 0
    /**
     * If `timer` fires after `lateAt`, this process was blocked or suspended. `blockedAt` is when that was last seen.
     * The duration of a request then says nothing about the broker's speed.
     */
    let lateAt = Number.POSITIVE_INFINITY
    let blockedAt = Number.NEGATIVE_INFINITY
    const learned = () => learnedOf(connection.broker)
    const hasCommit = () => inFlight.some(({ request }) => request.apiName === 'OffsetCommit')

    const watchOldest = (silentSince = now()) => {
      timers.clearTimeout(timer)
      timer = undefined
      const [oldest] = inFlight
      if (!oldest) return
      const { socket } = connection
      const bytesRead = socket?.bytesRead
      const limitMs = Math.max(hasCommit() ? commitMs : usualMs(), learned().longestAt(oldestSince))
      const dueAt = silentSince + limitMs + mayWaitMs(oldest)
      lateAt = dueAt + limitMs / 4
      const check = () => {
        if (timer !== thisTimer) return
        const isLate = now() > lateAt
        if (isLate) blockedAt = now()
        const wasThrottled = connection.requestQueue.throttledUntil > Date.now() - limitMs - mayWaitMs(oldest)
        // The timeout restarts if bytes have arrived, the broker has throttled this client, or the timer fired very
        // late. A late timer means that this process was blocked or suspended, perhaps before it even sent the request.
        if (socket?.bytesRead !== bytesRead || wasThrottled || isLate) return watchOldest()
        // An OffsetCommit was sent after this timer started. The timer is set again with the longer timeout `commitMs`.
        if (limitMs < commitMs && hasCommit()) return watchOldest(silentSince)
        learned().timedOut(oldest.request.apiName, limitMs)
        // Destroying the socket with an error makes kafkajs log a connection error, and reject the requests in flight.
        socket?.destroy(
          Object.assign(new Error(`no response for ${Math.round(limitMs / 1000)} s`), { code: 'ETIMEDOUT' }),
        )
      }
      // Node runs timers before it reads sockets. `setImmediate` lets it read any waiting bytes before the check.
      const thisTimer = timers
        .setTimeout(
          () => timers.setImmediate(() => inBackground(check)),
          Math.min(Math.max(0, dueAt - now()), maxDelayMs),
        )
        .unref()
      timer = thisTimer
    }

    return async (send, request) => {
      if (inFlight.push(request) === 1) {
        oldestSince = now()
        watchOldest()
      }
      try {
        const response = await send(request)
        if (now() <= lateAt && blockedAt <= oldestSince)
          learned().responded(request.request.apiName, now() - oldestSince - mayWaitMs(request), usualMs())
        return response
      } finally {
        inFlight.splice(inFlight.indexOf(request), 1)
        oldestSince = now()
        watchOldest()
      }
    }
  }
}

/**
 * How long a healthy broker may hold a response back: JoinGroup and SyncGroup wait for other members, a Fetch for
 * records, and SaslAuthenticate for an identity provider. `ServiceFunctions` limits the time to authenticate.
 */
function mayWaitMs({ request: { apiName }, requestTimeout = 0 }: ProtocolRequest): number {
  if (['JoinGroup', 'SyncGroup', 'SaslAuthenticate'].includes(apiName)) return maxDelayMs
  return apiName === 'Fetch' ? requestTimeout : 0
}
