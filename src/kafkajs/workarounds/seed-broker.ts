import type { Step } from '../steps'

/**
 * Works around a race in kafkajs. If a service does not await `connect()`, its `subscribe()` connects too, and each may
 * create a seed broker. The second replaces the first, whose socket is never closed, and may get a request before it
 * is connected, which ends the consumer for good. Unless `brokers` is slow, stock kafkajs escapes that by a few
 * microtasks, which `patchPools` uses up. Sharing only the creation is not enough: after a failure each call moves the
 * seed broker on to the next address, so two calls can keep skipping the one that works.
 *
 * With this step, **concurrent calls share one attempt to connect, with its retries**. If that fails, the calls that
 * joined it share a second one: in stock kafkajs each call has retries of its own, and a failure of the service's
 * `brokers` or SASL function fails only one call.
 */
export function shareConnect(): Step<() => Promise<void>> {
  let connecting: Promise<void> | undefined
  return connect => {
    const share = () => (connecting ??= connect().finally(() => (connecting = undefined)))
    return connecting ? connecting.catch(share) : share()
  }
}
