// Helpers for the tests in scripts/. This file must not import runtime/clock.ts: the main process of simulate.ts imports the
// scripts to list their names, and would lose its real timers.

export const topic = 'orders'
export const range = (length: number, from = 0) => Array.from({ length }, (_, i) => from + i)
export const sum = (list: number[]) => list.reduce((a, b) => a + b, 0)
export const sleep = (ms: number) => new Promise<void>(resolve => setTimeout(resolve, ms))
export const forever = () => new Promise<never>(() => {})
/** Builds `{ topic, partition, offset }` for the test topic, as `consumer.seek()` and `consumer.commitOffsets()` take it. */
export const at = (offset: number | string, partition = 0) => ({ topic, partition, offset: String(offset) })
export const outcome = (promise: Promise<unknown>) =>
  promise.then(
    () => 'resolves',
    () => 'rejects',
  )
export const longestWait = (records: { waitMs?: number }[]) =>
  records.length > 0 ? Math.max(...records.map(r => r.waitMs ?? Number.NaN)) : Number.NaN

/** Consumer options with short timeouts. With the defaults, stock kafkajs takes several seconds to notice a rebalance or a seek. */
export const quick = { sessionTimeout: 6000, heartbeatInterval: 500, maxWaitTimeInMs: 500 }

// Predicates for the `expect` of a script. Each is called with the value measured with the package (`ours`) and with stock
// kafkajs. For example, `atMost(1.1, 5)` allows 1.1 times stock's value plus 5.
export const below = (limit: number) => (ours: number) => ours < limit
export const atMost =
  (timesStock: number, plus = 0) =>
  (ours: number, stock: number) =>
    Number.isFinite(ours) && ours <= timesStock * stock + plus
export const atLeast = (timesStock: number) => (ours: number, stock: number) => stock > 0 && ours >= timesStock * stock
