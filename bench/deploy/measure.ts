/** The rows of `npm run bench:deploy`, and how one of them is measured. */
import { fewestMoves } from '../../test/support/broker-view'
import { GroupDriver } from '../../test/support/driver'
import { countMoves, percentile, waitsOf } from '../../test/support/figures'
import type { KafkaAddress } from '../../test/support/kafka'
import { now, say, until } from '../../test/support/wait'
import type { Contender } from '../live/measured'
import type { Api } from './control-plane'
import { Deployment, type Rollout } from './deployment'

export const pods = 8
export const partitions = 72

interface Scenario extends Rollout {
  title: string
  /** The number of pods before the change, if that is not `pods`. */
  from?: number
  /** By default the change is a rolling deploy. */
  change?: (deployment: Deployment) => Promise<void>
}

export const scenarios: Record<string, Scenario> = {
  defaults: { title: 'deploy, default strategy', withoutProbe: true },
  probe: { title: 'deploy with a readiness probe' },
  surge: { title: 'deploy, `maxUnavailable: 0`', rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } },
  'no-surge': { title: 'deploy, `maxSurge: 0`', rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } },
  'scale-out': { title: `6 pods become ${pods}`, from: 6, change: deployment => deployment.scale(pods) },
  kill: { title: 'a pod is killed and replaced', change: deployment => deployment.killPod() },
}

interface Row extends Scenario {
  name: string
  runs: number
  /** How long a pod needs to load the state of a partition. */
  loadMs: number
}

export type Figures = Awaited<ReturnType<typeof measureChange>>

/** Returns the figures of each run of one side. A side is measured alone, because starting pods take a whole core. */
export async function measure(kafka: KafkaAddress, api: Api, row: Row, side: Contender) {
  const name = `${row.name}-${row.loadMs}-${side}`
  const group = await GroupDriver.start(kafka, {
    groupId: name,
    topics: { [name]: partitions },
    traffic: partitions * 2,
    trafficEveryMs: 500,
    defaultTimeouts: true,
    // A partition that waits for its state must not hold up the others.
    run: { partitionsConsumedConcurrently: partitions },
    loadMs: row.loadMs,
    handOver: true,
    ...(side === 'stock' && { assigner: 'stock' }),
  })
  const deployment = new Deployment(api, group)
  const results: Figures[] = []
  try {
    // A broker names the leaders of new partitions before it has created their logs.
    await until('that records are written', () => group.ledger.produced > 0)
    await deployment.create(row)
    while (results.length < row.runs) {
      if (group.running.length !== (row.from ?? pods)) {
        await deployment.scale(row.from ?? pods)
        await group.caughtUp(1000)
      }
      results.push(await measureChange(deployment, row))
      say(`${name}: ${JSON.stringify(results.at(-1))}`)
    }
    await group.nothingLost()
    return results
  } finally {
    await deployment.close()
  }
}

async function measureChange(deployment: Deployment, { change }: Scenario) {
  const { group } = deployment
  const before = await group.balanced()
  const start = now()
  await (change ? change(deployment) : deployment.roll())
  const end = now()
  // The last partitions to move may still be loading, so the records of one more second belong to the change.
  await group.caughtUp(1000)
  const records = waitsOf(group.ledger, start, end + 1000)
  const waits = records.map(({ waitMs }) => waitMs)
  const { assignments } = group
  const names = group.running.map(({ name }) => name)
  return {
    moves: countMoves(assignments, start),
    least: fewestMoves(before, names),
    mostOnPod: Math.max(...assignments.filter(({ at }) => at >= start).map(({ partitions }) => partitions.length)),
    longestWaitMs: Math.round(percentile(waits, 1)),
    records: records.length,
    late: waits.filter(ms => ms > 1000).length,
    repeated: records.filter(({ isRepeated }) => isRepeated).length,
    durationMs: Math.round(end - start),
  }
}
