import type { Step } from '../../kafkajs/steps'

/**
 * Works around a race in kafkajs: with this step, **concurrent calls share one attempt to connect, with its retries**.
 *
 * If an application does not await `connect()`, its `subscribe()` connects too, and each call may create a seed broker.
 * The second seed broker replaces the first, whose socket is never closed. The second may also get a request before it
 * is connected, which ends the consumer for good. Stock kafkajs avoids the race only by a few microtasks, and not at
 * all if the `brokers` function is slow. `patchPools` uses those microtasks up.
 *
 * It is not enough to share only the creation of the seed broker. After a failure each call moves the seed broker on to
 * the next address, so two calls can keep skipping the address that works.
 *
 * If the shared attempt fails, the calls that had joined it share a second attempt. That is because in stock kafkajs
 * each call has its own retries, and a failure of the application's `brokers` or SASL function fails only one call.
 */
export function shareConnect(): Step<() => Promise<void>> {
  let connecting: Promise<void> | undefined
  return connect => {
    const share = () => (connecting ??= connect().finally(() => (connecting = undefined)))
    return connecting ? connecting.catch(share) : share()
  }
}
