import { connectionClosed } from '../cluster/failures'
import type { KafkaJSCluster } from '../kafkajs/internals'
import type { Step } from '../kafkajs/steps'
import { Condition, timers } from '../support/timing'

/** How long a fetch waits at the gate. That is short, as kafkajs sends heartbeats and stops only between fetches. */
const waitMs = 100

/**
 * Wraps a retriable kafkajs error that the callback has thrown, for example from an admin client or a producer. kafkajs
 * would otherwise mistake it for an error of its own fetch, and ignore it.
 */
const disguised = (error: Error & { retriable?: boolean }): Error =>
  error.retriable && /^KafkaJS/.test(error.name) ? new Error(error.message, { cause: error }) : error

type State =
  | { readonly is: 'open' }
  /** The member has given up its partitions for a round, and has no new ones yet. */
  | { readonly is: 'released'; resume(): void }
  /** `onPartitionsAssigned` is queued or running. */
  | { readonly is: 'assigning' }
  /** `onPartitionsAssigned` has thrown. */
  | { readonly is: 'failed'; readonly error: Error; isThrown: boolean; retry(): void }

/**
 * Keeps kafkajs' own consume loop from fetching, from the start of a round until `onPartitionsAssigned` has succeeded.
 * The loop keeps running meanwhile, so the member sends heartbeats, joins rounds, and can be stopped. If the callback
 * throws, its error is thrown into kafkajs' loop, which backs off or crashes as it does after an error of a handler.
 * The loop's next fetch then calls the callback again.
 */
export class FetchGate {
  private state: State = { is: 'open' }
  /**
   * The pending steps of rounds: JoinGroup, planning and SyncGroup. There can be several, because each of kafkajs'
   * fetchers can begin a round while the other fetchers go on.
   */
  private readonly roundSteps = new Set<Promise<unknown>>()
  private hasJustConnected = false
  private readonly changed = new Condition()

  /**
   * `run()` refreshes the metadata in the same tick in which it has connected. That refresh is not part of a fetch, and
   * the gate must let it pass.
   */
  readonly connect: Step<KafkaJSCluster['connect']> = async connect => {
    await connect()
    this.hasJustConnected = true
    timers.nextTick(() => (this.hasJustConnected = false))
  }

  /** The gate itself. kafkajs begins each fetch with this method, before it applies seeks or looks up offsets. */
  readonly refreshMetadataIfNecessary: Step<KafkaJSCluster['refreshMetadataIfNecessary']> = async refresh => {
    // The application may call `connect()` too. That must not let a fetch pass while `onPartitionsAssigned` is pending.
    if (this.hasJustConnected && this.state.is === 'released') return refresh()
    if (!this.isInRound) this.advance()
    if (!this.isOpen) await this.changed.wait(waitMs)
    this.refuseUnlessOpen()
    await refresh()
    // A round may have begun during the refresh.
    this.refuseUnlessOpen()
  }

  get isInRound(): boolean {
    return this.roundSteps.size > 0
  }

  /** Lets no fetch pass until this step of a round has ended, whatever the state. Settles as the step does. */
  closeDuring<Result>(step: Promise<Result>): Promise<Result> {
    this.roundSteps.add(step)
    return step.finally(() => this.roundSteps.delete(step))
  }

  /**
   * @param resume is called for each fetch that arrives while no step of a round is pending, as after a failed round
   */
  closeForRound(resume: () => void): void {
    this.state = { is: 'released', resume }
  }

  /**
   * Runs `call`, and opens the gate when it has succeeded. The outcome is ignored if the gate has been closed or opened
   * for another reason by then.
   */
  closeUntil(call: () => Promise<void>): void {
    const assigning: State = { is: 'assigning' }
    const endWith = (next: State) => this.state === assigning && this.wakeIn(next)
    this.state = assigning
    call().then(
      () => endWith({ is: 'open' }),
      error => endWith({ is: 'failed', error, isThrown: false, retry: () => this.closeUntil(call) }),
    )
  }

  /** Opens the gate at the end of a `run()`, so that the next `run()` does not wait for old callbacks or requests. */
  reset(): void {
    this.roundSteps.clear()
    this.wakeIn({ is: 'open' })
  }

  private get isOpen(): boolean {
    return this.state.is === 'open' && !this.isInRound
  }

  private wakeIn(state: State): void {
    this.state = state
    this.changed.notify()
  }

  /**
   * Resumes after a failed round, throws the callback's error, or retries the callback. This is called before a fetch
   * waits at the gate. After that wait the application may have stopped the consumer, and an error would make kafkajs
   * restart it.
   */
  private advance(): void {
    const { state } = this
    if (state.is === 'released') state.resume()
    if (state.is !== 'failed') return
    if (!state.isThrown) {
      // The current fetches from all brokers fail with this error. The next fetch comes after kafkajs' back-off.
      timers.setImmediate(() => (state.isThrown = true))
      throw disguised(state.error)
    }
    state.retry()
  }

  private refuseUnlessOpen(): void {
    // kafkajs treats this error like a fetch that has returned no records.
    if (!this.isOpen) throw connectionClosed('The partitions wait for onPartitionsAssigned')
  }
}
