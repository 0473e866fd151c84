/**
 * A chaos run: rounds of a minute of faults. After each round the groups have to recover by themselves, so that a
 * later kill cannot hide a member that is stuck. docs/faults.md describes the faults and the rules.
 */
import type { RunningKafka } from '../kafka'
import { now, seconds, sleep } from '../wait'
import { check, type History, type Violation } from './checker'
import { Cluster } from './cluster'
import { type FaultContext, faults, longFreeze, Random, topicChangeMs } from './faults'
import { openLinks } from './link'
import { readOffsetsLog } from './offsets-log'
import { Service, sessionTimeout } from './service'

const roundMs = 60_000
/** How soon after a round a group has to be stable and balanced. */
export const stableLimitMs = sessionTimeout + 10_000
/** A group that has not recovered within this time after a round of faults counts as stuck. */
const recoveryTimeoutMs = 120_000

export interface ChaosOptions {
  seed: number
  minutes: number
  /** Records per second. */
  rate?: number | undefined
  /** Whether a group of stock kafkajs gets the same faults. */
  withStock: boolean
  /** Injects one kind of fault only. */
  only?: keyof typeof faults | 'long-freeze' | undefined
  onEvent(text: string): void
}

/** What a group did after one round. */
interface Recovery {
  /** From the end of the last fault until the group was stable and balanced, and stayed so. */
  stableMs: number
  /** Like `stableMs`, but until the group had also handled its backlog. Either time is Infinity if it was never reached. */
  caughtUpMs: number
  /** What was still wrong when the wait for the group timed out. */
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
  /** The group that uses this package comes first, followed by the stock kafkajs group if the run has one. */
  groups: GroupResult[]
}

/** @param kafka must have been started with `clusterOptions`, and must not have been used for an earlier chaos run. */
export async function runChaos(kafka: RunningKafka, options: ChaosOptions): Promise<ChaosResult> {
  const { seed, minutes, only, onEvent } = options
  const cluster = new Cluster(kafka, await openLinks(kafka.brokers), options.rate)
  const metadataMaxAge = !only || only === 'topic' ? topicChangeMs : 300_000
  const services = [new Service('ours', cluster, metadataMaxAge)]
  if (options.withStock) services.push(new Service('stock', cluster, metadataMaxAge))
  const result: ChaosResult = { start: now(), faults: [], longFreezes: [], groups: [] }
  const print = (text: string) => onEvent(`${((now() - result.start) / 1000).toFixed(0).padStart(5)} s  ${text}`)
  const announce = (text: string) => {
    result.faults.push({ at: now(), text })
    print(text)
  }
  const recoverAndPrint = async (service: Service) => {
    // Stock kafkajs often stays stuck until a later fault resets its connection, so the run does not wait that out.
    const recovery = await recover(service, service.groupId === 'stock' ? stableLimitMs : recoveryTimeoutMs)
    const { stuck, stableMs } = recovery
    print(
      `${service.groupId} ${stuck ? `has not recovered: ${stuck}` : `has recovered, stable after ${seconds(stableMs)}`}`,
    )
    return recovery
  }
  const rounds: Recovery[][] = []
  try {
    await cluster.start()
    await Promise.all(services.map(service => service.start()))
    for (const service of services) {
      const { stuck } = await recover(service)
      if (stuck) throw new Error(`${service.groupId} fails before the first fault: ${stuck}\n${service.lastErrors()}`)
    }
    for (let round = 0; round < minutes; round++) {
      const from = now()
      const end = from + Math.min(1, minutes - round) * roundMs
      // Each kind of fault has its own random numbers, so that the timing of one does not change the choices of another.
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
    await cluster.producer.stop()
    await Promise.all(services.map(service => recover(service)))
  } finally {
    await Promise.all([cluster, ...services].map(each => each.close()))
  }
  for (const [i, service] of services.entries()) {
    const { acknowledged, ledger, groupId } = service
    const history = { acknowledged, handlings: ledger.handlings, log: await readOffsetsLog(kafka, groupId) }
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

/** Waits until the group is stable and balanced, and has handled every record up to a second after it became so. */
async function recover(service: Service, timeoutMs = recoveryTimeoutMs): Promise<Recovery> {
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
