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
 * kafkajs' bug: a connection that has died without being closed counts as open for ever. Each request on it waits for
 * `requestTimeout`, and so does the next one. Here each connection is closed when its oldest request gets no bytes in time.
 */
export function closeSilentConnections(sessionMs: () => number): (connection: KafkaJSConnection) => void {
  /**
   * Longer timeouts by broker and API, so that a slow broker gets its time. One that was learned from a late response expires:
   * the cause may have been a single pause, and a dead connection would go unnoticed for long.
   */
  const learned = new Map<string, { ms: number; expiresAt: number }>()

  return connection => {
    const send = connection.send.bind(connection)
    /** Oldest first: a broker serves the requests of a connection in order. */
    const inFlight: ProtocolRequest[] = []
    let timer: NodeJS.Timeout | undefined
    let oldestSince = 0
    const keyOf = ({ request }: ProtocolRequest) => `${connection.broker} ${request.apiName}`
    const hasCommit = () => inFlight.some(({ request }) => request.apiName === 'OffsetCommit')

    const watchOldest = (silentSince = now()) => {
      clearTimeout(timer)
      timer = undefined
      const [oldest] = inFlight
      if (!oldest) return
      const { socket } = connection
      const bytesRead = socket?.bytesRead
      const usualMs = hasCommit() ? commitMs : Math.min(silenceMs, sessionMs() / 3 || silenceMs)
      const longer = learned.get(keyOf(oldest))
      const limitMs = Math.max(usualMs, longer && oldestSince < longer.expiresAt ? longer.ms : 0)
      const dueAt = silentSince + limitMs + mayWaitMs(oldest)
      const check = () => {
        if (timer !== mine) return
        const wasThrottled = connection.requestQueue.throttledUntil > Date.now() - limitMs - mayWaitMs(oldest)
        // A late timer means that this process stood still, perhaps before it had sent the request.
        if (socket?.bytesRead !== bytesRead || wasThrottled || now() - dueAt > limitMs / 4) return watchOldest()
        // A commit was sent after this timer had started, so the longer timeout applies.
        if (limitMs < commitMs && hasCommit()) return watchOldest(silentSince)
        learned.set(keyOf(oldest), { ms: 2 * limitMs, expiresAt: Number.POSITIVE_INFINITY })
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
        const ms = 2 * (now() - oldestSince - mayWaitMs(request))
        learned.set(keyOf(request), { ms, expiresAt: now() + ms })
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
