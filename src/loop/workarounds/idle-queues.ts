import type { KafkaJSConnection } from '../../kafkajs/internals'
import type { Steps } from '../../kafkajs/steps'
import { Alarm } from '../../support/alarm'
import { now } from '../../support/timing'

/**
 * Ends two kinds of polling, with which each of kafkajs' connections costs CPU in an idle application:
 * - After its first response, a connection checks a thousand times a second for requests that wait to be sent, and
 *   Node 24 warns that the timer's delay is negative. It now checks only while requests are waiting.
 * - A connection checks ten times a second for requests that have timed out. It now checks when one can have.
 */
export function stopIdlePolling({ requestQueue: queue }: KafkaJSConnection): Steps<KafkaJSConnection['requestQueue']> {
  const alarm = new Alarm(() => {
    for (const request of queue.inflight.values()) {
      const leftMs = request.sentAt + request.requestTimeout - Date.now()
      if (leftMs < 0) request.timeoutRequest()
      else alarm.ringBy(now() + leftMs + 1)
    }
  })
  return {
    scheduleCheckPendingRequests(schedule) {
      if (queue.pending.length > 0) schedule()
    },
    scheduleRequestTimeoutCheck() {},
    sendSocketRequest(send, request) {
      if (queue.enforceRequestTimeout) alarm.ringBy(now() + request.requestTimeout + 1)
      send(request)
    },
    destroy(destroy) {
      alarm.clear()
      destroy()
    },
  }
}
