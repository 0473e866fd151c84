/**
 * A `Service` is a consumer group of a chaos run, modelled on a Kubernetes deployment. It has five pods. A `Pod` runs one
 * consumer process, and replaces that process when it has exited or its consumer has crashed for good.
 */
import { stableMembers } from '../broker-view'
import { javaMember, javaMissing } from '../java-member'
import { Ledger, partitionKeys, recordKey } from '../ledger'
import { Member, type MemberConfig } from '../member'
import { type Cluster, mainTopic } from './cluster'
import { type Link, openLinks, routesOf } from './link'

export const sessionTimeout = 10_000
const rebalanceTimeout = 30_000
/** How long a pod that is being stopped may take to exit after SIGTERM, before it gets SIGKILL. */
const gracePeriodMs = 15_000

/**
 * The names of the five pods of a group, with each pod's consumer settings. In the stock kafkajs group, the pods `static` and
 * `java` are plain `eachMessage` consumers, because such a group can have neither static members nor Java members.
 */
const workloads = {
  message: { concurrency: 3 },
  batch: { mode: 'eachBatch', run: { eachBatchAutoResolve: false } },
  manual: { concurrency: 3, manualCommit: true, run: { autoCommit: false } },
  static: {},
  java: {},
} satisfies Record<string, Partial<MemberConfig>>

export type PodName = keyof typeof workloads
export const podNames = Object.keys(workloads) as PodName[]

export class Pod {
  /** Every consumer process that this pod has started, oldest first. The last entry is the current process. */
  readonly members: Member[] = []
  /** Counts the restarts that no fault had planned: the process had exited by itself, or its consumer had crashed for good. */
  restarts = 0

  constructor(
    readonly name: PodName,
    readonly links: Link[],
    private readonly createMember: () => Promise<Member>,
  ) {}

  get member(): Member {
    return this.members.at(-1)!
  }

  async start(): Promise<void> {
    this.members.push(await this.createMember())
    this.member.run()
  }

  async stop(): Promise<void> {
    const timer = setTimeout(() => this.kill(), gracePeriodMs)
    await this.member.terminate()
    clearTimeout(timer)
  }

  async kill(): Promise<void> {
    await this.members.at(-1)?.kill()
  }

  async restartIfDead(): Promise<void> {
    if (!this.member.dead && this.member.processState !== 'exited') return
    this.restarts++
    await this.kill()
    await this.start()
  }
}

export class Service {
  readonly pods: Pod[] = []
  readonly ledger: Ledger

  constructor(
    readonly groupId: 'ours' | 'stock',
    private readonly cluster: Cluster,
    private readonly metadataMaxAge: number,
  ) {
    this.ledger = new Ledger(cluster.ledger.acked)
  }

  /** The stock kafkajs group avoids topics that a fault may delete: it copes so badly that all its figures would be distorted. */
  get topics(): string[] {
    return this.groupId === 'stock' ? [mainTopic] : [...this.cluster.topics.keys()]
  }

  get acknowledged() {
    const { topics } = this
    return [...this.ledger.acked.values()].filter(({ topic }) => topics.includes(topic))
  }

  async start(): Promise<void> {
    for (const name of podNames) {
      const links = await openLinks(this.cluster.kafka.brokers)
      const isJava = name === 'java' && this.groupId === 'ours' && !javaMissing
      const command = isJava ? await javaMember() : undefined
      const pod = new Pod(name, links, () => Member.create(name, this.config(name, links), this.ledger, command))
      this.pods.push(pod)
      await pod.start()
    }
  }

  async restartDeadPods(): Promise<void> {
    await Promise.all(this.pods.map(pod => pod.restartIfDead()))
  }

  /** Says why the group is not yet stable, balanced and made up of exactly the running pods. Undefined if it is. */
  async whyUnstable(): Promise<string | undefined> {
    const { cluster, groupId, pods } = this
    const members = await cluster.withAdmin(admin => stableMembers(admin, groupId, pods.length)).catch(String)
    if (typeof members === 'string') return members
    const absent = pods.find(({ member }) => !members.some(({ memberId }) => memberId === member.memberId))
    if (absent) return `${absent.name} has not joined`
    const all = this.topics.flatMap(topic => partitionKeys({ [topic]: [...Array(cluster.topics.get(topic)).keys()] }))
    const assignments = members.map(({ assignment }) => partitionKeys(assignment))
    return imbalance(all, assignments)
  }

  /** Returns a message about one record that was produced before `time` and is still unhandled, or undefined if there is none. */
  backlog(time: number): string | undefined {
    const waiting = this.acknowledged.find(record => record.at < time && !this.ledger.finished.has(recordKey(record)))
    if (!waiting) return undefined
    const owner = this.pods.find(({ member }) => member.assignment[waiting.topic]?.includes(waiting.partition))
    return `${recordKey(waiting)} is not handled by ${owner?.name ?? 'anybody'}`
  }

  lastErrors(): string {
    const errorsOf = ({ failures, crashes }: Member) => [...failures, ...crashes].map(({ error }) => error)
    return this.pods.map(({ name, members }) => `${name}: ${members.flatMap(errorsOf).at(-1) ?? 'none'}`).join('\n')
  }

  async close(): Promise<void> {
    await Promise.all(this.pods.map(pod => pod.kill()))
    for (const link of this.pods.flatMap(({ links }) => links)) link.cut()
  }

  private config(name: PodName, links: Link[]): MemberConfig {
    const { groupId, topics, metadataMaxAge } = this
    const { brokers, credentials, javaCredentials } = this.cluster.kafka
    const options = name === 'static' ? { groupInstanceId: name } : {}
    return {
      brokers,
      groupId,
      topics,
      clientId: name,
      assigners: [groupId === 'stock' ? 'kafkajs-roundrobin' : { name: 'cooperative-sticky', options }],
      handlerDelayMs: 20,
      routes: routesOf(links),
      // Restore kafkajs' default request timeout and retries, which kafkajs-member.cjs shortens for the other tests.
      kafka: { ...credentials, requestTimeout: 30_000, retry: {} },
      consumer: { sessionTimeout, rebalanceTimeout, metadataMaxAge, heartbeatInterval: 1000, maxWaitTimeInMs: 1000 },
      properties: {
        ...javaCredentials,
        'session.timeout.ms': String(sessionTimeout),
        'max.poll.interval.ms': String(rebalanceTimeout),
        'metadata.max.age.ms': String(metadataMaxAge),
        // The Java consumer's commitSync() retries a commit for a deleted topic until this timeout, so shorten it from 60 s.
        'default.api.timeout.ms': '5000',
      },
      ...workloads[name],
    }
  }
}

/** Checks that each partition has one owner, and that partition counts differ by at most one. Returns the problem, if any. */
export function imbalance(partitions: string[], assignments: string[][]): string | undefined {
  for (const partition of partitions) {
    const owners = assignments.filter(assignment => assignment.includes(partition)).length
    if (owners !== 1) return `${partition} has ${owners} owners`
  }
  const sizes = assignments.map(assignment => assignment.filter(partition => partitions.includes(partition)).length)
  return Math.max(...sizes) - Math.min(...sizes) > 1 ? `the members have ${sizes.join(', ')} partitions` : undefined
}
