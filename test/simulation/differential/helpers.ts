// Helpers for the tests in scripts/. This file must not import runtime/clock.ts: the main process of simulate.ts
// imports the scripts to list their names, and would lose its real timers.
import type { EachMessagePayload } from 'kafkajs'
import type { EachBatch, Service } from '../driver/service'

export const topic = 'orders'
export const range = (length: number, from = 0) => Array.from({ length }, (_, i) => from + i)
export const sum = (list: number[]) => list.reduce((a, b) => a + b, 0)
export const sleep = (ms: number) => new Promise<void>(resolve => setTimeout(resolve, ms))
export const forever = () => new Promise<never>(() => {})
/** Builds `{ topic, partition, offset }` for the test topic, as `seek()` and `commitOffsets()` take it. */
export const at = (offset: number | string, partition = 0) => ({ topic, partition, offset: String(offset) })
/** The offset to commit when the record is handled. */
export const after = ({ partition, message }: EachMessagePayload) => at(Number(message.offset) + 1, partition)
export const outcome = (promise: Promise<unknown>) =>
  promise.then(
    () => 'resolves',
    () => 'rejects',
  )
export const fail = (message: string) => Promise.reject(new Error(message))

/** An eachBatch that takes `ms` for each record, resolves it, and then calls `afterEach`. */
export const oneByOne =
  (ms: number, afterEach: EachBatch): EachBatch =>
  async payload => {
    for (const { offset } of payload.batch.messages) {
      await sleep(ms)
      payload.resolveOffset(offset)
      await afterEach(payload)
    }
  }

/** The service's `status()` at the end of each of the next seconds. */
export async function statusEachSecond(service: Service, seconds: number) {
  const statuses = []
  for (const _ of range(seconds)) statuses.push(await sleep(1000).then(() => service.status!))
  return statuses
}

/** Starts three members one after another while records arrive. */
export async function joinsInTraffic(sim: { stream(ms: number): () => void }, start: () => Promise<unknown>) {
  const end = sim.stream(20)
  for (const _ of range(3)) await start().then(() => sleep(2300))
  end()
}

/** Stops the pods as the README's example does, `apartMs` apart. Only those with a `version` hand over. */
export function stopAll(pods: readonly Service[], apartMs: number): Promise<unknown> {
  const stop = async (pod: Service, index: number) => {
    await sleep(index * apartMs)
    await pod.assignor?.handOver()
    await pod.consumer.disconnect()
  }
  return Promise.all(pods.map(stop))
}

/** Consumer options with short timeouts. By default, stock kafkajs takes seconds to notice a rebalance or a seek. */
export const quick = { sessionTimeout: 6000, heartbeatInterval: 500, maxWaitTimeInMs: 500 }

export const sasl = { mechanism: 'plain', username: 'alice', password: 'secret' } as const

/** What a script expects of a figure: a value, `asStock`, or a predicate for the numbers of both runs. */
export type Expected =
  | number
  | string
  | boolean
  | typeof asStock
  | unknown[]
  | ((ours: number, stock: number) => boolean)
/** The figure must be equal in both runs. */
export const asStock = Symbol('as stock')
export const aboveStock = (ours: number, stock: number) => ours > stock
/** The figure is 0 with stock kafkajs, and above 0 with the package. */
export const onlyOurs = (ours: number, stock: number) => stock === 0 && ours > 0
/** Unlike the value 0, this expects nothing of stock kafkajs. */
export const none = (ours: number) => ours === 0
export const some = (ours: number) => ours > 0
export const below = (limit: number) => (ours: number) => ours < limit
/** `atMost(1.1, 5)` allows 1.1 times stock's value plus 5. */
export const atMost =
  (timesStock: number, plus = 0) =>
  (ours: number, stock: number) =>
    Number.isFinite(ours) && ours <= timesStock * stock + plus
export const atLeast = (timesStock: number) => (ours: number, stock: number) => stock > 0 && ours >= timesStock * stock
