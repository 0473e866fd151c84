// The eachMessage or eachBatch of a random service. It does the same work wherever a batch ends, because stock kafkajs
// and the package form different batches.
import type { ConsumerRunConfig, EachBatchPayload, EachMessagePayload, KafkaMessage, TopicPartition } from 'kafkajs'
import { range, sleep } from '../helpers'
import type { Pod } from './pod'

type Payload = Pick<EachMessagePayload, 'heartbeat' | 'pause'>

/** How long the records of a service that pauses `until due` have to wait. */
const delayMs = 3000

export function runOptions(pod: Pod): ConsumerRunConfig {
  const { service } = pod
  const { world, isWatched } = pod.around
  const { sim, spec } = world
  const { commits, handler, resolves, autoCommitInterval, autoCommitThreshold } = spec
  const defers = spec.defers !== 'no'
  const seeks = spec.seeksBack || spec.pauses === 'until due' || spec.onError.includes('seek')
  // After a seek, the handler returns in mid-batch.
  const autoResolves = (resolves === 'automatically' || resolves === 'each step') && !seeks
  const resolvesSteps = resolves !== 'at the end' && !(autoResolves && resolves === 'automatically')
  const retries = spec.onError === 'retry' || handler === 'pool'
  const options = {
    ...{ autoCommit: commits === 'auto', autoCommitInterval, autoCommitThreshold },
    partitionsConsumedConcurrently: spec.concurrency,
  }
  if (handler === 'eachMessage') return { ...options, eachMessage: each => call(each, () => eachMessage(each)) }
  return { ...options, eachBatchAutoResolve: autoResolves, eachBatch: each => call(each.batch, () => eachBatch(each)) }

  async function call({ topic, partition }: TopicPartition, run: () => Promise<void>) {
    try {
      await run()
    } catch (error) {
      pod.record('throw', { topic, partition })
      throw error
    }
  }

  async function eachMessage(payload: EachMessagePayload) {
    const at = { topic: payload.topic, partition: payload.partition }
    pod.record('eachMessage', payload)
    if (await step(at, [payload.message], payload)) await afterCall(at, payload)
  }

  async function eachBatch(payload: EachBatchPayload) {
    const { batch, resolveOffset, heartbeat, isRunning, isStale, commitOffsetsIfNecessary } = payload
    const at = { topic: batch.topic, partition: batch.partition }
    const { length } = batch.messages
    pod.record('eachBatch', payload)
    const leaves = resolves === 'whole twenties' && batch.offsetLag() !== '0' ? length % 20 : 0
    const messages = batch.messages.slice(0, resolves === 'first few' ? 25 : length - leaves)
    const size = handler === 'all at once' ? length : handler === '20 at once' ? 20 : 1
    let beatAt = sim.now
    let last: string | undefined

    async function handle(some: KafkaMessage[]) {
      if (!(await step(at, some, payload))) return false
      last = some.at(-1)!.offset
      if (resolvesSteps) resolveOffset(last)
      if (resolvesSteps && commits === 'auto' && handler !== 'pool') await commitOffsetsIfNecessary()
      if (spec.heartbeats === 'if needed' && sim.now - beatAt < spec.sessionTimeout / 4) return true
      beatAt = sim.now
      // A pool that stopped early would have resolved records beyond unfinished ones.
      await (handler === 'pool' ? heartbeat().catch(() => {}) : heartbeat())
      return true
    }

    try {
      if (handler === 'pool')
        await Promise.all(
          range(5).map(async lane => {
            for (let i = lane; i < messages.length; i += 5) await handle([messages[i]!])
          }),
        )
      else
        for (let i = 0; i < messages.length && (autoResolves || (isRunning() && !isStale())); i += size)
          if (!(await handle(messages.slice(i, i + size)))) break
    } catch (error) {
      if (last) resolveOffset(last)
      throw error
    } finally {
      if (last && (!autoResolves || commits === 'uncommitted')) resolveOffset(last)
      if (last && commits === 'uncommitted') await commitOffsetsIfNecessary(payload.uncommittedOffsets())
      if (last) await afterCall(at, payload)
    }
  }

  /** Works on some records at once. Resolves to false if they will come again, so that the handler has to return. */
  async function step(at: TopicPartition, messages: KafkaMessage[], { heartbeat, pause }: Payload): Promise<boolean> {
    const [first, offset] = [messages[0]!, Number(messages.at(-1)!.offset)]
    const again = () => service.consumer.seek({ ...at, offset: first.offset })
    if (isWatched) for (const message of messages) note(at, message)
    const dueInMs = Number(first.timestamp) + delayMs - Date.now()
    if (spec.pauses === 'until due' && dueInMs > 0) {
      again()
      pod.pauseFor(dueInMs, at, pause)
      return false
    }
    try {
      await (defers
        ? pod.defer(at, messages, heartbeat)
        : pod.write(at, messages, retries ? beat(heartbeat) : undefined))
    } catch (error) {
      if (spec.onError.startsWith('pause')) pod.pauseFor(2000, at, pause)
      if (!spec.onError.endsWith('seek')) throw error
      if (spec.onError === 'seek') await sleep(500)
      again()
      return false
    }
    service.calls.finish({ ...at, offset })
    if (spec.pauses === 'rarely' && world.meets('pause', 30, at, messages)) pod.pauseFor(1000, at, pause)
    if (commits === 'each step' && !defers) await pod.commit(at)
    if (spec.seeksBack && world.meets('seek', 60, at, messages)) pod.seekBack(at, offset - 8)
    return true
  }

  function beat(heartbeat: Payload['heartbeat']) {
    return handler === 'pool' ? () => heartbeat().catch(() => {}) : heartbeat
  }

  async function afterCall(at: TopicPartition, { pause }: Payload) {
    if ((commits === 'each call' || commits === 'transaction') && !defers) await pod.commit(at)
    if (spec.pauses === 'rate limit') pod.pauseFor(100, at, pause)
  }

  function note(at: TopicPartition, message: KafkaMessage) {
    // kafkajs' types lack `batchContext`.
    const { value, timestamp, batchContext, ...more }: KafkaMessage & { batchContext?: { producerId: string } } =
      message
    const content = JSON.stringify([more, value?.length, typeof timestamp, batchContext?.producerId])
    pod.record('record', { ...at, offset: Number(message.offset), content })
    // Some real services overwrite `message.value` with its parsed form. A record that comes again must not show that.
    message.value = null
  }
}
