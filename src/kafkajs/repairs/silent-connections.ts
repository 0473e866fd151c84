import { maxDelayMs, now } from '../../timing'
import type { KafkaJSConnection, ProtocolRequest } from '../internals'

/** A healthy broker begins its response within this time; within a third of the session, if that is shorter. */
const silenceMs = 5000
/**
 * The timeout while a commit is in flight. It exceeds the 5 s that a coordinator may wait for replicas
 * (offsets.commit.timeout.ms), because a commit from a closed connection is still stored and may overwrite a newer one.
 */
const commitMs = 6000
/**
 * How long a slow broker keeps its longer timeout (`LearnedTimeouts`). The broker may have paused only once, and a longer
 * timeout delays noticing a dead connection.
 */
const rememberMs = 30_000

/** The longer timeouts that a slow broker gets, by the API that was slow. The longest applies to all its requests. */
class LearnedTimeouts {
  private readonly byApi = new Map<string, { ms: number; expiresAt: number; isGuess: boolean }>()

  longestAt(time: number): number {
    return Math.max(0, ...[...this.byApi.values()].map(({ ms, expiresAt }) => (time < expiresAt ? ms : 0)))
  }

  /** The connection may have been dead, so the doubled timeout is a guess that the next response of this API replaces. */
  timedOut(apiName: string, afterMs: number): void {
    this.byApi.set(apiName, { ms: 2 * afterMs, expiresAt: now() + rememberMs, isGuess: true })
  }

  /** A quick response does not undo a late one: a broker may be slow for only some of its requests. */
  responded(apiName: string, afterMs: number, usualMs: number): void {
    if (2 * afterMs > usualMs || this.byApi.get(apiName)?.isGuess)
      this.byApi.set(apiName, { ms: 2 * afterMs, expiresAt: now() + rememberMs, isGuess: false })
  }
}

/**
 * kafkajs' bug: a connection that has died without being closed counts as open for ever. Each request on it waits for
 * `requestTimeout`, and so does the next one. Here each connection is closed when its oldest request gets no bytes in time.
 */
export function closeSilentConnections(sessionMs: () => number): (connection: KafkaJSConnection) => void {
  const byBroker = new Map<string, LearnedTimeouts>()
  const usualMs = () => Math.min(silenceMs, sessionMs() / 3 || silenceMs)

  return connection => {
    const send = connection.send.bind(connection)
    /** Oldest first: a broker serves the requests of a connection in order. */
    const inFlight: ProtocolRequest[] = []
    let timer: NodeJS.Timeout | undefined
    let oldestSince = 0
    const learned = byBroker.get(connection.broker) ?? new LearnedTimeouts()
    byBroker.set(connection.broker, learned)
    const hasCommit = () => inFlight.some(({ request }) => request.apiName === 'OffsetCommit')

    const watchOldest = (silentSince = now()) => {
      clearTimeout(timer)
      timer = undefined
      const [oldest] = inFlight
      if (!oldest) return
      const { socket } = connection
      const bytesRead = socket?.bytesRead
      const limitMs = Math.max(hasCommit() ? commitMs : usualMs(), learned.longestAt(oldestSince))
      const dueAt = silentSince + limitMs + mayWaitMs(oldest)
      const check = () => {
        if (timer !== mine) return
        const wasThrottled = connection.requestQueue.throttledUntil > Date.now() - limitMs - mayWaitMs(oldest)
        // A late timer means that this process stood still, perhaps before it had sent the request.
        if (socket?.bytesRead !== bytesRead || wasThrottled || now() - dueAt > limitMs / 4) return watchOldest()
        // A commit was sent after this timer had started, so the longer timeout applies.
        if (limitMs < commitMs && hasCommit()) return watchOldest(silentSince)
        learned.timedOut(oldest.request.apiName, limitMs)
        // kafkajs logs this as an error of the socket, and rejects the requests.
        socket?.destroy(
          Object.assign(new Error(`no response for ${Math.round(limitMs / 1000)} s`), { code: 'ETIMEDOUT' }),
        )
      }
      // The event loop reads what has arrived before the check runs.
      const mine = setTimeout(() => setImmediate(check), Math.min(Math.max(0, dueAt - now()), maxDelayMs)).unref()
      timer = mine
    }

    connection.send = async request => {
      if (inFlight.push(request) === 1) {
        oldestSince = now()
        watchOldest()
      }
      try {
        const response = await send(request)
        learned.responded(request.request.apiName, now() - oldestSince - mayWaitMs(request), usualMs())
        return response
      } finally {
        inFlight.splice(inFlight.indexOf(request), 1)
        oldestSince = now()
        watchOldest()
      }
    }
  }
}

/** How long a broker may rightly hold a request. */
function mayWaitMs({ request: { apiName }, requestTimeout = 0 }: ProtocolRequest): number {
  if (apiName === 'JoinGroup' || apiName === 'SyncGroup') return maxDelayMs
  return apiName === 'Fetch' ? Number(requestTimeout) : 0
}
