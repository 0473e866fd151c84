import type { AssignorOptions, GroupPlanReport } from '../../index'
import { maxOf, minOf } from '../../support/lists'
import type { ConnectionSettings } from '../connection-flags'
import { kafkaErrorsIn } from '../error-names'
import { CheckMember } from './member'
import { ObservedOwners } from './owners'
import type { TimeLimit } from './time-limit'

/** The consumers that `check` has started. */
export class CheckGroup {
  readonly owners = new ObservedOwners()
  private readonly members: CheckMember[] = []
  private readonly warnings = new Set<string>()

  constructor(
    private readonly settings: ConnectionSettings,
    private readonly topic: string,
    readonly partitionCount: number,
    /** The ms that a slow link adds to each timeout (latency.ts). */
    readonly allowanceMs: number,
  ) {}

  get running(): CheckMember[] {
    return this.members.filter(member => member.isRunning)
  }

  /** The leader's report of each rebalance, oldest first. */
  private get plans(): GroupPlanReport[] {
    const rounds = this.members.flatMap(({ rounds }) => rounds).sort((a, b) => a.generation - b.generation)
    return rounds.flatMap(({ plan }) => plan ?? [])
  }

  /**
   * The number of rebalances so far. It is computed from the generations, because no member reports a rebalance that
   * was interrupted.
   */
  get roundCount(): number {
    const generations = this.members.flatMap(({ rounds }) => rounds.map(({ generation }) => generation))
    return generations.length > 0 ? maxOf(generations) - minOf(generations) + 1 : 0
  }

  connect(options: AssignorOptions = {}): CheckMember {
    const member = new CheckMember(this.settings, this.topic, options, this.allowanceMs, this.owners, warning =>
      this.warnings.add(warning),
    )
    this.members.push(member)
    return member
  }

  /** Returns the warnings that were logged since the last call. */
  takeWarnings(): string[] {
    const warnings = [...this.warnings]
    this.warnings.clear()
    return warnings
  }

  /**
   * Waits until the group consists of the running members, each partition has one owner, and the members that take no
   * part in a hand-over have equal shares. Throws the error of a member that has crashed.
   */
  settled(limit: TimeLimit): Promise<void> {
    return limit.until(
      () => this.isSettled(),
      () => this.describe(),
    )
  }

  async stop(): Promise<void> {
    await Promise.all(this.members.map(member => member.stop()))
  }

  private isSettled(): boolean {
    const { running, partitionCount } = this
    for (const { failure } of running) if (failure) throw failure
    if (running.some(({ assignor }) => assignor.status().state !== 'consuming')) return false
    if (new Set(running.map(({ rounds }) => rounds.at(-1)?.generation)).size > 1) return false
    const plan = this.plans.at(-1)
    if (plan?.members !== running.length || plan.withheld > 0) return false
    const shares = running.filter(({ assignor }) => !assignor.status().handOver).map(({ held }) => held.size)
    const all = running.flatMap(({ held }) => [...held])
    const isComplete = all.length === partitionCount && new Set(all).size === partitionCount
    return isComplete && maxOf(shares) - minOf(shares) <= 1
  }

  private describe(): string {
    const members = this.running.map(({ assignor, held }) => {
      const { state, reason } = assignor.status()
      return [`${state === 'stopped' ? 'connecting' : state} with ${held.size}`, ...kafkaErrorsIn(reason)].join(' and ')
    })
    return `the group has not shared out its ${this.partitionCount} partitions (members: ${members.join(', ')})`
  }
}
