/**
 * A chaos run injects random faults while consumer groups read (docs/benchmarks.md). It runs in "rounds" of one minute each, which
 * have nothing to do with rebalance rounds. After each round the faults pause until the groups have recovered by themselves.
 * Otherwise a later fault could restart a stuck member and hide the bug.
 */

import { check, type History, type Violation } from '../checker'
import { GroupDriver } from '../driver'
import type { RunningKafka } from '../kafka'
import { toleranceMs } from '../ledger'
import { routedSockets, routesOf, startProxies } from '../proxy'
import { now, seconds, sleep } from '../wait'
import { Cluster, mainTopic } from './cluster'
import { type FaultContext, faults, longFreeze, Random, topicChangeMs } from './faults'
import { readOffsetsLog } from './offsets-log'
import { Service, sessionTimeout } from './service'

const roundMs = 60_000
/** How soon after each minute of faults a group has to be stable and balanced: the session timeout plus 10 s to rebalance. */
export const stableLimitMs = sessionTimeout + 10_000

export interface ChaosOptions {
  seed: number
  minutes: number
  /** How many records per second the producer writes; the default is 40. */
  rate?: number | undefined
  /**
   * Whether to run a second consumer group, with stock kafkajs, that gets the same faults for comparison. Both groups
   * then do without what stock kafkajs cannot cope with: a static member, a Java member, and topics that get deleted.
   */
  withStock: boolean
  /** A group that has not recovered this long after a round counts as stuck. The default is two minutes. */
  recoveryMs?: number | undefined
  only?: keyof typeof faults | 'long-freeze' | undefined
  onEvent(text: string): void
}

/** How a consumer group recovered after one minute of faults. */
interface Recovery {
  /** The time from the end of the last fault until the group was stable and balanced for good; Infinity if it never was. */
  stableMs: number
  /** The time from the end of the last fault until the group had also handled its backlog; Infinity if it never had. */
  caughtUpMs: number
  /** Says what was still wrong with the group when the wait for its recovery timed out. Undefined if the group recovered. */
  stuck: string | undefined
}

export interface GroupResult {
  service: Service
  history: History
  violations: Violation[]
  recoveries: Recovery[]
}

export interface ChaosResult {
  start: number
  faults: { at: number; text: string }[]
  longFreezes: { from: number; to: number }[]
  /** The result of each consumer group: first the group that uses this package, then the stock kafkajs group if there is one. */
  groups: GroupResult[]
}

/**
 * Runs consumer groups under random faults for `options.minutes`, and checks each group's history with checker.ts.
 * @param kafka must have been started with `clusterOptions`, and must not have been used for an earlier chaos run.
 */
export async function runChaos(kafka: RunningKafka, options: ChaosOptions): Promise<ChaosResult> {
  const { seed, minutes, only, withStock, rate = 40, recoveryMs = 120_000, onEvent } = options
  const proxies = await startProxies(kafka.brokers)
  const routed = { ...kafka, credentials: { ...kafka.credentials, socketFactory: routedSockets(routesOf(proxies)) } }
  const topics = { [mainTopic]: 12, ...(!withStock && { 'temporary-1': 1, 'temporary-2': 1, 'temporary-3': 1 }) }
  const ours = await GroupDriver.start(routed, { groupId: 'ours', topics, traffic: rate, trafficEveryMs: 250 })
  const groups = withStock ? [ours, await ours.beside({ groupId: 'stock', assigner: 'stock' })] : [ours]
  const cluster = new Cluster(routed, proxies, ours.producer)
  const metadataMaxAge = !only || only === 'topic' ? topicChangeMs : 300_000
  const services = groups.map(group => new Service(group, cluster, { metadataMaxAge, withStock }))
  const result: ChaosResult = { start: now(), faults: [], longFreezes: [], groups: [] }
  const print = (text: string) => onEvent(`${((now() - result.start) / 1000).toFixed(0).padStart(5)} s  ${text}`)
  const announce = (text: string) => {
    result.faults.push({ at: now(), text })
    print(text)
  }
  const recoverAndPrint = async (service: Service) => {
    const recovery = await recover(service, recoveryMs)
    const { stuck, stableMs } = recovery
    print(`${service.group.groupId} ${stuck ? `has not recovered: ${stuck}` : `is stable after ${seconds(stableMs)}`}`)
    return recovery
  }
  const rounds: Recovery[][] = []
  try {
    await cluster.inSync()
    await Promise.all(services.map(service => service.start()))
    for (const service of services) {
      const { stuck } = await recover(service, recoveryMs)
      if (stuck) throw new Error(`A group fails before the first fault: ${stuck}\n${service.group.describe()}`)
    }
    for (let round = 0; round < minutes; round++) {
      const from = now()
      const end = from + Math.min(1, minutes - round) * roundMs
      // Each kind of fault gets its own random number generator. With a shared generator, the order of draws would depend on
      // timing, and the same seed would not give the same faults.
      const context = (kind: string) => {
        return { cluster, services, end, announce, random: new Random(`${seed} ${round} ${kind}`) }
      }
      if (only ? only === 'long-freeze' : round % 5 === 4) {
        await longFreeze(context('long-freeze'))
        result.longFreezes.push({ from, to: now() })
      } else {
        const kinds = Object.entries(faults).filter(([kind]) => !only || kind === only)
        await Promise.all(kinds.map(([kind, fault]) => repeat(fault, context(kind))))
      }
      rounds.push(await Promise.all(services.map(recoverAndPrint)))
    }
    await ours.producer.stop()
    await Promise.all(services.map(service => recover(service, recoveryMs)))
  } finally {
    await Promise.all(services.map(service => service.close()))
    for (const proxy of proxies) proxy.close()
  }
  for (const [i, service] of services.entries()) {
    const { ledger, groupId } = service.group
    const acknowledged = [...ledger.acked.values()].filter(({ topic }) => cluster.topics.has(topic))
    const log = await readOffsetsLog(kafka, groupId)
    // Under these faults, any commit may fail.
    const history = { acknowledged, handlings: ledger.handlings, log, toleranceMs, mayLeaveUncommitted: () => true }
    result.groups.push({ service, history, violations: check(history), recoveries: rounds.map(round => round[i]!) })
  }
  return result
}

async function repeat(fault: (context: FaultContext) => Promise<void>, context: FaultContext): Promise<void> {
  const longestPauseMs = 4000
  while (now() + longestPauseMs < context.end) {
    await sleep(context.random.between(0, longestPauseMs))
    await fault(context)
  }
}

/**
 * Waits until the group is stable and balanced, and has handled all records that were produced up to one second after it
 * became stable. Returns how long that took, or what is still wrong after `timeoutMs`.
 */
async function recover(service: Service, timeoutMs: number): Promise<Recovery> {
  const start = now()
  let stableSince: number | undefined
  for (;;) {
    await service.restartDeadPods()
    const whyUnstable = await service.whyUnstable()
    stableSince = whyUnstable ? undefined : (stableSince ?? now())
    const stableAt = stableSince ?? now()
    const stuck = whyUnstable ?? service.backlog(stableAt + 1000)
    const stableMs = (stableSince ?? Infinity) - start
    if (!stuck && now() > stableAt + 1000) return { stableMs, caughtUpMs: now() - start, stuck }
    if (stuck && now() - start > timeoutMs) return { stableMs, caughtUpMs: Infinity, stuck }
    await sleep(500)
  }
}
