import type { RebalanceReport } from '../report/rebalance-report'
import { type ConsumerStatus, notStarted } from '../report/status'
import { StickyAssignorError } from '../support/errors'
import type { Consumer } from './consumer'

/** How many crashed consumers stay in memory for `status()`, in a service that neither stops nor replaces them. */
const maxCrashed = 100

const unused: ConsumerStatus = { ...notStarted, reason: 'no consumer uses this assigner yet' }

/** The consumers that use one assignor. */
export class Consumers {
  private newest: Consumer | undefined
  /** The references are weak, so that a service that keeps creating consumers does not accumulate the old ones. */
  private refs: WeakRef<Consumer>[] = []
  /** Keeps crashed consumers in memory, so that `status()` shows the crash even if the service has dropped them. */
  private crashed: Consumer[] = []

  get all(): Consumer[] {
    return this.refs.flatMap(ref => ref.deref() ?? [])
  }

  /** A new consumer replaces one consumer of its group that is down. */
  add(consumer: Consumer): void {
    if (consumer === this.newest) return
    const replaced = this.all.find(other => other.groupId === consumer.groupId && isDown(other))
    if (replaced) replaced.life.isReplaced = true
    this.crashed = this.crashed.filter(({ life }) => life.hasCrashed && !life.isGivenUp)
    this.newest = consumer
    this.refs = [...this.refs.filter(ref => ref.deref()), new WeakRef(consumer)]
    consumer.life.onCrash.push(() => {
      this.crashed = [...new Set([...this.crashed, consumer])].slice(-maxCrashed)
    })
  }

  /** The status of the consumer that is worst off; of equals, the newest. If none is in use, that of the newest. */
  status(): ConsumerStatus {
    let worst: ConsumerStatus | undefined
    for (const consumer of this.all) {
      const status = consumer.status()
      const isUnstartedNewest = consumer === this.newest && !consumer.life.isGivenUp
      const isInUse = status.state !== 'stopped' || isUnstartedNewest || isDown(consumer)
      if (isInUse && (!worst || compare(status, worst) >= 0)) worst = status
    }
    return worst ?? this.newest?.status() ?? unused
  }

  async enforceRebalance(): Promise<RebalanceReport[]> {
    const rebalances = this.all.flatMap(consumer => consumer.enforceRebalance() ?? [])
    if (rebalances.length > 0) return (await Promise.all(rebalances)).flat()
    const [code, why] =
      this.status().loop === 'kafkajs'
        ? (['STICKY_ERR_KAFKAJS_LOOP', "kafkajs' own loop runs the consumer; see docs/api.md#which-loop-runs"] as const)
        : (['STICKY_ERR_NOT_RUNNING', 'the consumer is not running; call it after consumer.run()'] as const)
    throw new StickyAssignorError(code, 'enforceRebalance', `enforceRebalance: ${why}`)
  }
}

/** Whether a consumer does not run although the service counts on it. */
function isDown(consumer: Consumer): boolean {
  if (consumer.life.isGivenUp) return false
  const { state, healthy } = consumer.status()
  return state === 'stopped' && (consumer.life.hasCrashed || !healthy)
}

/** Positive if `a` is worse than `b`. */
const compare = (a: ConsumerStatus, b: ConsumerStatus): number =>
  Number(b.healthy) - Number(a.healthy) ||
  a.stalledMs - b.stalledMs ||
  Number(b.ready) - Number(a.ready) ||
  Number(a.credentialsRefused) - Number(b.credentialsRefused)
