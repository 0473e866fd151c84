// @ts-nocheck
// The eachMessage or eachBatch handler of a randomly generated application. It must process the same records wherever a batch
// ends, because the test compares runs with stock kafkajs and with the package, which form different batches.
import { sleep } from '../runtime/clock'

export class Handler {
  /**
   * `spec` describes the application (generate.ts), and `ledger` checks the handled records (ledger.ts). Each entry of
   * `spec.incidents` makes the handler throw, pause, seek or be slow at one record, and is then removed.
   */
  constructor(service, spec, ledger) {
    Object.assign(this, { service, spec, ledger })
  }

  get options() {
    const { handler, run } = this.spec
    const name = handler === 'message' ? 'eachMessage' : 'eachBatch'
    return { ...run, [name]: payload => this.call(name, payload) }
  }

  async call(name, payload) {
    const { service, ledger } = this
    const { topic, partition } = payload.batch ?? payload
    const key = `${topic}-${partition}`
    service.record(name, payload)
    ledger.calls++
    ledger.update(() => ledger.working.add(key))
    try {
      await this[name](payload)
    } catch (error) {
      service.record('throw', { key })
      throw error
    } finally {
      ledger.update(() => ledger.working.delete(key))
    }
  }

  async eachMessage(payload) {
    await this.work()
    await this.handle(payload, payload.message, payload)
    await this.commit(payload, payload.message)
  }

  async eachBatch(payload) {
    const { batch, resolveOffset, heartbeat, isRunning, isStale, commitOffsetsIfNecessary } = payload
    const { handler, commits } = this.spec
    const isBulk = handler === 'bulk'
    let last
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

  async work() {
    if (this.spec.handlerMs > 0) await sleep(this.spec.handlerMs)
  }

  async handle({ topic, partition }, message, { pause }) {
    const { service, ledger, spec } = this
    const [key, offset] = [`${topic}-${partition}`, Number(message.offset)]
    const index = spec.incidents.findIndex(incident => incident.key === key && incident.offset <= offset)
    const [{ action = '', ms, back }] = index < 0 ? [{}] : spec.incidents.splice(index, 1)
    const { value, timestamp, batchContext, ...more } = message
    const content = JSON.stringify([more, value?.length, typeof timestamp, batchContext.producerId])
    service.record('record', { key, offset, action, content })
    if (action === 'slow') await sleep(ms)
    if (action.includes('pause')) this.pause(key, pause(), ms)
    // Some real services overwrite `message.value` with its parsed form. This handler overwrites it too, to check that a record
    // which is delivered again after an error has its original value.
    message.value = null
    if (action.includes('throw')) throw new Error('the handler failed')
    ledger.add(key, offset)
    if (action === 'seek') ledger.seek(service.consumer, key, offset - back)
  }

  async pause(key, resume, ms) {
    const { service, ledger } = this
    service.record('pause', { key })
    ledger.update(() => ledger.paused.add(key))
    await sleep(ms)
    service.record('resume', { key })
    ledger.update(() => ledger.paused.delete(key))
    resume()
  }

  async commit({ topic, partition }, message, payload) {
    const { service } = this
    const offset = String(Number(message.offset) + 1)
    const topics = [{ topic, partitions: [{ partition, offset }] }]
    switch (this.spec.commits) {
      case 'manual':
        return service.consumer.commitOffsets([{ topic, partition, offset }])
      case 'transaction':
        return service.transact({ topics }, { id: `${topic}-${partition}` })
      case 'uncommitted':
        payload.resolveOffset(message.offset)
        return payload.commitOffsetsIfNecessary(payload.uncommittedOffsets())
    }
  }
}
