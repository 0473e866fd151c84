/**
 * A `Service` is a consumer group of a chaos run, modelled on a Kubernetes deployment. It has five pods. A pod has its
 * own proxies to the brokers, and runs one member process at a time.
 */
import { ask, completeOwnership, stableMembers } from '../broker-view'
import type { GroupDriver } from '../driver'
import { javaMember } from '../java-member'
import { recordKey } from '../ledger'
import type { MemberConfig } from '../member/protocol'
import { type BrokerProxy, routesOf, startProxies } from '../proxy'
import { isMissing } from '../tools'
import { now, sleep } from '../wait'

export const sessionTimeout = 10_000
const rebalanceTimeout = 30_000
/** How long a pod that is being stopped may take to exit after SIGTERM, before it gets SIGKILL. */
export const gracePeriodMs = 15_000

/** The five pods of a group. `static` and `java` live up to their names only in a run without a stock group. */
const workloads = {
  message: { run: { partitionsConsumedConcurrently: 3 } },
  batch: { mode: 'eachBatch', run: { eachBatchAutoResolve: false } },
  manual: { manualCommit: true, run: { partitionsConsumedConcurrently: 3, autoCommit: false } },
  static: {},
  java: {},
} satisfies Record<string, Partial<MemberConfig>>

export type PodName = keyof typeof workloads
export const podNames = Object.keys(workloads) as PodName[]

/** How a consumer group recovered after one minute of faults. */
export interface Recovery {
  /** The time from the last fault's end until the group was stable and balanced for good; Infinity if it never was. */
  stableMs: number
  /** The time from the end of the last fault until the group had also handled its backlog; Infinity if it never had. */
  caughtUpMs: number
  /** What was still wrong with the group when the wait for its recovery timed out. Undefined if it recovered. */
  stuck: string | undefined
}

export class Service {
  readonly proxies = new Map<PodName, BrokerProxy[]>()
  /** The reason of each restart that no fault had planned: a failed start, a crash for good, or an exit. */
  readonly restarts: string[] = []
  readonly recoveries: Recovery[] = []

  constructor(
    readonly group: GroupDriver,
    private readonly settings: { metadataMaxAge: number; withStock: boolean },
  ) {}

  async start(): Promise<void> {
    for (const name of podNames) {
      this.proxies.set(name, await startProxies(this.group.kafka.brokers))
      await this.startPod(name)
    }
  }

  async startPod(name: PodName): Promise<void> {
    const { metadataMaxAge, withStock } = this.settings
    const config: Partial<MemberConfig> = {
      topics: [...this.group.producer.topics.keys()],
      options: name === 'static' && !withStock ? { groupInstanceId: name } : {},
      handlerDelayMs: 20,
      routes: routesOf(this.proxies.get(name)!),
      defaultTimeouts: true,
      consumer: { sessionTimeout, rebalanceTimeout, metadataMaxAge, heartbeatInterval: 1000, maxWaitTimeInMs: 1000 },
      properties: {
        ...this.group.kafka.javaCredentials,
        'session.timeout.ms': String(sessionTimeout),
        'max.poll.interval.ms': String(rebalanceTimeout),
        'metadata.max.age.ms': String(metadataMaxAge),
        // Java's commitSync() retries a commit for a deleted topic until this timeout, so shorten it from 60 s.
        'default.api.timeout.ms': '5000',
      },
      ...workloads[name],
    }
    await this.group.addWith(name, config, this.isJava(name) ? await javaMember() : undefined)
  }

  isJava(name: string): boolean {
    return name === 'java' && !this.settings.withStock && !isMissing('Java')
  }

  async restartDeadPods(): Promise<void> {
    for (const name of podNames) {
      const member = this.group.member(name)
      if (!member.dead && member.processState !== 'exited') continue
      const [failure, crash] = [member.failures[0], member.crashes.at(-1)]
      const reason = failure ? `could not start: ${failure.error}` : member.dead ? `crashed: ${crash!.error}` : 'exited'
      this.restarts.push(
        `${name} ${reason
          .split('\n', 2)
          .map(line => line.trim())
          .join(' ')}`,
      )
      await member.kill()
      await this.startPod(name)
    }
  }

  /**
   * Waits until the group is stable and balanced, and has handled all records that were produced up to one second after
   * it became stable. Returns how long that took, or what is still wrong after `timeoutMs`.
   */
  async recover(timeoutMs: number): Promise<Recovery> {
    const start = now()
    let stableSince: number | undefined
    for (;;) {
      await this.restartDeadPods()
      const whyUnstable = await this.whyUnstable()
      stableSince = whyUnstable ? undefined : (stableSince ?? now())
      const stableAt = stableSince ?? now()
      const stuck = whyUnstable ?? this.backlog(stableAt + 1000)
      const stableMs = (stableSince ?? Infinity) - start
      if (!stuck && now() > stableAt + 1000) return { stableMs, caughtUpMs: now() - start, stuck }
      if (stuck && now() - start > timeoutMs) return { stableMs, caughtUpMs: Infinity, stuck }
      await sleep(500)
    }
  }

  /** Says why the group is not yet stable, balanced and made up of exactly the running pods. Undefined if it is. */
  private whyUnstable(): Promise<string | undefined> {
    const { group } = this
    const topics = [...group.producer.topics.keys()]
    const problem = ask(group.kafka, async admin => {
      const members = await stableMembers(admin, group.groupId, podNames.length)
      const absent = podNames.find(name => !members.some(({ memberId }) => memberId === group.member(name).memberId))
      if (absent) return `${absent} has not joined`
      await completeOwnership(admin, topics, members)
      const sizes = members.map(({ assignment }) => topics.flatMap(topic => assignment[topic] ?? []).length)
      return Math.max(...sizes) - Math.min(...sizes) > 1 ? `the members have ${sizes.join(', ')} partitions` : undefined
    })
    return problem.catch(String)
  }

  /** Names a record that was produced before `time` and is still unhandled. Undefined if there is none. */
  private backlog(time: number): string | undefined {
    const waiting = this.group.backlog(time)
    if (!waiting) return undefined
    const owner = this.group.running.find(({ assignment }) => assignment[waiting.topic]?.includes(waiting.partition))
    return `${recordKey(waiting)} is not handled by ${owner?.name ?? 'anybody'}`
  }

  async close(): Promise<void> {
    await this.group.close()
    for (const proxy of [...this.proxies.values()].flat()) proxy.close()
  }
}
