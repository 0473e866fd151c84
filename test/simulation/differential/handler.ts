// The eachMessage or eachBatch handler of a randomly generated application. It must process the same records wherever a batch
// ends, because the test compares runs with stock kafkajs and with the package, which form different batches.
import type { EachBatchPayload, EachMessagePayload, KafkaMessage } from 'kafkajs'
import { partitionKey } from '../../support/history'
import type { RunOptions, Service } from '../driver/service'
import type { Spec } from './generate'
import { sleep } from './helpers'
import type { Workload } from './workload'

type Partition = { topic: string; partition: number }

export class Handler {
  /**
   * `spec` describes the application (generate.ts), and `workload` is told of the handler's progress. Each entry of
   * `spec.incidents` makes the handler throw, pause, seek or be slow at one record, and is then removed.
   */
  constructor(
    private readonly service: Service,
    private readonly spec: Spec,
    private readonly workload: Workload,
  ) {}

  get options(): RunOptions {
    const { handler, run } = this.spec
    if (handler === 'message')
      return { ...run, eachMessage: payload => this.call(payload, () => this.eachMessage(payload)) }
    return { ...run, eachBatch: payload => this.call(payload.batch, () => this.eachBatch(payload)) }
  }

  private async call({ topic, partition }: Partition, handle: () => Promise<void>) {
    const { service, workload } = this
    const key = partitionKey({ topic, partition })
    workload.calls++
    workload.update(() => workload.working.add(key))
    try {
      await handle()
    } catch (error) {
      service.record('throw', { topic, partition })
      throw error
    } finally {
      workload.update(() => workload.working.delete(key))
    }
  }

  private async eachMessage(payload: EachMessagePayload) {
    this.service.record('eachMessage', payload)
    await this.work()
    await this.handle(payload, payload.message, payload)
    await this.commit(payload, payload.message)
  }

  private async eachBatch(payload: EachBatchPayload) {
    this.service.record('eachBatch', payload)
    const { batch, resolveOffset, heartbeat, isRunning, isStale, commitOffsetsIfNecessary } = payload
    const { handler, commits } = this.spec
    const isBulk = handler === 'bulk'
    let last: KafkaMessage | undefined
    try {
      if (isBulk) await this.work()
      for (const message of handler === 'partial' ? batch.messages.slice(0, 4) : batch.messages) {
        if (isStale() || !(isBulk || isRunning())) break
        if (!isBulk) await this.work()
        await this.handle(batch, message, payload)
        last = message
        if (isBulk) continue
        resolveOffset(message.offset)
        await heartbeat()
        if (commits === 'auto') await commitOffsetsIfNecessary()
      }
    } catch (error) {
      if (isBulk && last) resolveOffset(last.offset)
      throw error
    } finally {
      if (last) await this.commit(batch, last, payload)
    }
  }

  private async work() {
    if (this.spec.handlerMs > 0) await sleep(this.spec.handlerMs)
  }

  private async handle(
    { topic, partition }: Partition,
    message: KafkaMessage,
    { pause }: Pick<EachBatchPayload, 'pause'>,
  ) {
    const { service, workload, spec } = this
    const [key, offset] = [partitionKey({ topic, partition }), Number(message.offset)]
    const index = spec.incidents.findIndex(incident => incident.key === key && incident.offset <= offset)
    const [{ action, ms, back } = { action: '', ms: 0, back: 0 }] = index < 0 ? [] : spec.incidents.splice(index, 1)
    // kafkajs' types lack `batchContext`.
    const { value, timestamp, batchContext, ...more }: KafkaMessage & { batchContext?: { producerId: string } } =
      message
    const content = JSON.stringify([more, value?.length, typeof timestamp, batchContext?.producerId])
    service.record('record', { topic, partition, offset, action, content })
    if (action === 'slow') await sleep(ms)
    if (action.includes('pause')) this.pause({ topic, partition }, pause(), ms)
    // Some real services overwrite `message.value` with its parsed form. This handler overwrites it too, to check that a record
    // which is delivered again after an error has its original value.
    message.value = null
    if (action.includes('throw')) throw new Error('the handler failed')
    service.calls.finish({ topic, partition, offset })
    workload.positions.set(key, offset + 1)
    if (action === 'seek') workload.seek(service.consumer, key, offset - back)
  }

  private async pause(partition: Partition, resume: () => void, ms: number) {
    const key = partitionKey(partition)
    const { service, workload } = this
    service.record('pause', partition)
    workload.update(() => workload.paused.add(key))
    await sleep(ms)
    service.record('resume', partition)
    workload.update(() => workload.paused.delete(key))
    resume()
  }

  private async commit({ topic, partition }: Partition, message: KafkaMessage, payload?: EachBatchPayload) {
    const { service } = this
    const offset = String(Number(message.offset) + 1)
    const topics = [{ topic, partitions: [{ partition, offset }] }]
    switch (this.spec.commits) {
      case 'manual':
        return service.consumer.commitOffsets([{ topic, partition, offset }])
      case 'transaction':
        return service.transact({ topics }, { id: `${topic}-${partition}` })
      case 'uncommitted':
        payload?.resolveOffset(message.offset)
        return payload?.commitOffsetsIfNecessary(payload.uncommittedOffsets())
    }
  }
}
