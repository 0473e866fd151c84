import { connectionClosed } from '../../cluster/failures'
import { Condition, timers } from '../../timing'
import type { KafkaJSCluster } from '../internals'
import type { Step } from '../steps'

/** How long a fetch waits at the gate. Only between two fetches does kafkajs send a heartbeat, or notice a stop. */
const waitMs = 100

/** kafkajs would take a retriable error of the service's admin client or producer for one of its fetch, and drop it. */
const disguised = (error: Error & { retriable?: boolean }): Error =>
  error.retriable && /^KafkaJS/.test(error.name) ? new Error(error.message, { cause: error }) : error

/**
 * Keeps kafkajs' own consume loop from fetching until `onPartitionsAssigned` has succeeded. The loop goes on turning
 * meanwhile, so the member sends heartbeats, joins rounds, and can be stopped. An error of the callback is thrown into
 * that loop, which backs off or crashes as after an error of a handler. Its next fetch repeats the call.
 */
export class FetchGate {
  /** The call that fetches wait for; null while the gate is open. */
  private call: Promise<void> | null = null
  private failure: { readonly error: unknown; retry(): void; isThrown: boolean } | null = null
  private readonly changed = new Condition()

  /** Each fetch of kafkajs begins with this method of its cluster, before it applies seeks or looks offsets up. */
  readonly refreshMetadataIfNecessary: Step<KafkaJSCluster['refreshMetadataIfNecessary']> = async refresh => {
    if (this.call) await this.pass()
    return refresh()
  }

  closeUntil(makeCall: () => Promise<void>): void {
    const call = makeCall()
    this.call = call
    this.failure = null
    call.then(
      () => this.call === call && this.open(),
      error => {
        if (this.call !== call) return
        this.failure = { error: disguised(error), retry: () => this.closeUntil(makeCall), isThrown: false }
        this.changed.notify()
      },
    )
  }

  /** Also called when the partitions are released, after which the outcome of their call no longer matters. */
  open(): void {
    this.call = this.failure = null
    this.changed.notify()
  }

  private async pass(): Promise<void> {
    const { failure } = this
    // Not after the wait: the service may have stopped the consumer by then, and kafkajs would restart it.
    if (failure && !failure.isThrown) {
      // The fetches from all brokers end with this error. The next one comes after kafkajs' back-off.
      timers.setImmediate(() => (failure.isThrown = true))
      throw failure.error
    }
    failure?.retry()
    await this.changed.wait(waitMs)
    // kafkajs takes this error for a fetch without records.
    if (this.call) throw connectionClosed('The partitions wait for onPartitionsAssigned')
  }
}
