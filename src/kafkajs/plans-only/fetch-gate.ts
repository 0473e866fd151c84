import { connectionClosed } from '../../cluster/failures'
import { Condition } from '../../timing'
import { CallbackCrashes } from '../callback-crashes'
import type { KafkaJSCluster } from '../internals'

/** How long a fetch waits at the gate. Only between two fetches does kafkajs send a heartbeat, or notice a stop. */
const waitMs = 100

/**
 * Keeps kafkajs' own consume loop from fetching until `onPartitionsAssigned` has succeeded, and crashes it if that
 * fails. The loop goes on turning meanwhile, so the member sends heartbeats, joins rounds, and can be stopped.
 */
export class FetchGate {
  /** The call that fetches wait for; null while the gate is open. */
  private call: Promise<void> | null = null
  private crash: { readonly error: Error; readonly name: string } | null = null
  private readonly crashes = new CallbackCrashes()
  private readonly changed = new Condition()

  /** Each fetch of kafkajs begins with this method of its cluster, before it applies seeks or looks offsets up. */
  install(cluster: KafkaJSCluster): void {
    const refresh = cluster.refreshMetadataIfNecessary
    cluster.refreshMetadataIfNecessary = async () => {
      if (this.call) await this.pass()
      return refresh.call(cluster)
    }
  }

  closeUntil(call: Promise<void>): void {
    this.call = call
    call.then(
      () => this.call === call && this.open(),
      cause => this.call === call && this.fail(cause),
    )
  }

  /** Also called when the partitions are released, after which the outcome of their call no longer matters. */
  open(): void {
    if (this.crash) this.crash.error.name = this.crash.name
    this.call = this.crash = null
    this.changed.notify()
  }

  private fail(cause: unknown): void {
    const error = this.crashes.errorFor(cause)
    this.crash = { error, name: error.name }
    // kafkajs' loop neither retries nor wraps an error of this name. It disconnects, which opens the gate and restores
    // the name, and only then decides on a restart and emits CRASH.
    error.name = 'KafkaJSNotImplemented'
    this.changed.notify()
  }

  private async pass(): Promise<void> {
    // Not after the wait: the service may have stopped the consumer by then, and kafkajs would restart it.
    if (this.crash) throw this.crash.error
    await this.changed.wait(waitMs)
    // kafkajs takes this error for a fetch without records.
    if (this.call) throw connectionClosed('The partitions wait for onPartitionsAssigned')
  }
}
