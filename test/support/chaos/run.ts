/**
 * A chaos run injects random faults while consumer groups read (bench/README.md). It runs in "rounds" of one minute
 * each, which have nothing to do with rebalance rounds. After each round the faults pause until the groups have
 * recovered by themselves. Otherwise a later fault could restart a stuck member and hide the bug.
 */

import { check, type Violation } from '../checker'
import { GroupDriver } from '../driver'
import type { RunningKafka } from '../kafka'
import { toleranceMs } from '../ledger'
import { routedSockets, routesOf, startProxies } from '../proxy'
import { now, seconds, sleep } from '../wait'
import { inSync } from './cluster'
import { type FaultContext, faults, longFreeze, mainTopic, Random, topicChangeMs } from './faults'
import { readOffsetsLog } from './offsets-log'
import { figureTable, type GroupResult, saveEvidence, type Timeline } from './report'
import { Service } from './service'

const roundMs = 60_000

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

/**
 * Runs consumer groups under random faults for `options.minutes`, and checks each group's history with checker.ts.
 * Returns the result of the group that uses this package, a table of all groups' figures, and the folder of the logs.
 * @param kafka must have been started with `clusterOptions`, and must not have been used for an earlier chaos run.
 */
export async function runChaos(kafka: RunningKafka, options: ChaosOptions) {
  const { seed, minutes, only, withStock, rate = 40, recoveryMs = 120_000, onEvent } = options
  const proxies = await startProxies(kafka.brokers)
  const routed = { ...kafka, credentials: { ...kafka.credentials, socketFactory: routedSockets(routesOf(proxies)) } }
  const topics = { [mainTopic]: 12, ...(!withStock && { 'temporary-1': 1, 'temporary-2': 1, 'temporary-3': 1 }) }
  const ours = await GroupDriver.start(routed, { groupId: 'ours', topics, traffic: rate })
  const groups = withStock ? [ours, await ours.beside({ groupId: 'stock', assigner: 'stock' })] : [ours]
  const metadataMaxAge = !only || only === 'topic' ? topicChangeMs : 300_000
  const services = groups.map(group => new Service(group, { metadataMaxAge, withStock }))
  const timeline: Timeline = { start: now(), faults: [], longFreezes: [] }
  const print = (text: string) => onEvent(`${((now() - timeline.start) / 1000).toFixed(0).padStart(5)} s  ${text}`)
  const announce = (text: string) => {
    timeline.faults.push({ at: now(), text })
    print(text)
  }
  const recoverAndPrint = async (service: Service) => {
    const recovery = await service.recover(recoveryMs)
    service.recoveries.push(recovery)
    const { stuck, stableMs } = recovery
    print(`${service.group.groupId} ${stuck ? `has not recovered: ${stuck}` : `is stable after ${seconds(stableMs)}`}`)
  }
  try {
    await inSync(routed, mainTopic)
    await Promise.all(services.map(service => service.start()))
    for (const service of services) {
      const { stuck } = await service.recover(recoveryMs)
      if (stuck) throw new Error(`A group fails before the first fault: ${stuck}\n${service.group.describe()}`)
    }
    for (let round = 0; round < minutes; round++) {
      const from = now()
      const end = from + Math.min(1, minutes - round) * roundMs
      // Each kind of fault gets its own random number generator. With a shared generator, the order of draws would
      // depend on timing, and the same seed would not give the same faults.
      const context = (kind: string) => {
        return { kafka: routed, proxies, services, end, announce, random: new Random(`${seed} ${round} ${kind}`) }
      }
      if (only ? only === 'long-freeze' : round % 5 === 4) {
        await longFreeze(context('long-freeze'))
        timeline.longFreezes.push({ from, to: now() })
      } else {
        const kinds = Object.entries(faults).filter(([kind]) => !only || kind === only)
        await Promise.all(kinds.map(([kind, fault]) => repeat(fault, context(kind))))
      }
      await Promise.all(services.map(recoverAndPrint))
    }
    await ours.producer.stop()
    await Promise.all(services.map(service => service.recover(recoveryMs)))
  } finally {
    await Promise.all(services.map(service => service.close()))
    for (const proxy of proxies) proxy.close()
  }
  const results = await Promise.all(services.map(service => judge(kafka, service)))
  const folder = await saveEvidence(kafka, seed, timeline, results)
  return { ...results[0]!, faults: timeline.faults, table: figureTable(timeline, results), folder }
}

async function judge(kafka: RunningKafka, service: Service): Promise<GroupResult> {
  const { ledger, groupId, producer } = service.group
  const acknowledged = [...ledger.acked.values()].filter(({ topic }) => producer.topics.has(topic))
  const log = await readOffsetsLog(kafka, groupId)
  // Under these faults, any commit may fail.
  const history = { acknowledged, handlings: ledger.handlings, log, toleranceMs, mayLeaveUncommitted: () => true }
  // Java's client can store an older commit after a newer one of its own. That says nothing about this package.
  const isJavasOwn = ({ rule, members }: Violation) =>
    rule === 'commitWentBack' && members.length === 2 && members.every(name => service.isJava(name))
  return { service, history, violations: check(history).filter(each => !isJavasOwn(each)) }
}

async function repeat(fault: (context: FaultContext) => Promise<void>, context: FaultContext): Promise<void> {
  const longestPauseMs = 4000
  while (now() + longestPauseMs < context.end) {
    await sleep(context.random.between(0, longestPauseMs))
    await fault(context)
  }
}
