import type { KafkaJSCluster } from '../internals'
import type { Step } from '../steps'

/**
 * Works around a race in kafkajs. If a service does not await `connect()`, its `subscribe()` connects too, and each may
 * create a seed broker. The second replaces the first, whose socket is never closed, and may get a request before it
 * is connected, which ends the consumer for good. Unless `brokers` is slow, stock kafkajs escapes that by a few
 * microtasks, which `patchPools` uses up.
 *
 * With this repair, concurrent calls share one creation. If that fails, those that joined it share a second one,
 * because in stock kafkajs a failure of the `brokers` function fails only one call.
 */
export function shareSeedBroker(): Step<KafkaJSCluster['brokerPool']['createSeedBroker']> {
  let creating: Promise<void> | undefined
  return create => {
    const share = () => (creating ??= create().finally(() => (creating = undefined)))
    return creating ? creating.catch(share) : share()
  }
}

/**
 * kafkajs merges overlapping calls of `cluster.connect()`, such as those of `connect()` and `run()`. A failure of the
 * service's `brokers` or SASL function takes a few microtasks longer through `patchPools`, so it could hit a call that
 * stock kafkajs would not have merged. With this step a merged call tries again, unless kafkajs has already retried.
 */
export function retryMergedConnect(): Step<KafkaJSCluster['connect']> {
  let callsInProgress = 0
  return async connect => {
    const isMerged = callsInProgress > 0
    callsInProgress++
    try {
      await connect()
    } catch (error) {
      if (!isMerged || Object(error).name === 'KafkaJSNumberOfRetriesExceeded') throw error
      await connect()
    } finally {
      callsInProgress--
    }
  }
}
