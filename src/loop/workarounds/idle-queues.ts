import type { KafkaJSConnection } from '../../kafkajs/internals'
import type { Step } from '../../kafkajs/steps'

/**
 * Works around a bug of kafkajs: after its first response, each connection checks a thousand times a second for
 * requests that wait to be sent. That costs CPU in every idle application, and Node 24 warns that the timer's delay is
 * negative. With this workaround, a connection schedules the check only while requests are waiting.
 */
export function stopIdlePolling({ requestQueue }: KafkaJSConnection): Step<() => void> {
  return schedule => {
    if (requestQueue.pending.length > 0) schedule()
  }
}
