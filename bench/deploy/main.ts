/** `npm run bench:deploy`: Kubernetes' own controllers deploy and scale a consumer group. See bench/README.md. */
import { delimiter, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { GroupDriver } from '../../test/support/driver'
import { countMoves, fewestMoves, percentile, waitsOf } from '../../test/support/figures'
import { partitionKey } from '../../test/support/history'
import { type KafkaAddress, startKafka } from '../../test/support/kafka'
import { versions } from '../../test/support/other-clients'
import { runMain } from '../../test/support/run-main'
import { now, say, seconds, until } from '../../test/support/wait'
import { comparisonOptions, otherClientsOptions } from '../live/compare'
import { medianAndRange, origin, select, table, whole } from '../live/page'
import { howToInstall, isInstalled, startControlPlane } from './control-plane'
import { Deployment, type Rollout } from './deployment'
import { brokerProperties, installSides, kafkajsSides, type Side } from './sides'

const pods = 8
const partitions = 72

interface Scenario extends Rollout {
  title: string
  /** The number of pods before the change, if that is not `pods`. */
  from?: number
  /** 3 by default. A scenario that takes a minute or more is measured once. `--runs` overrides both. */
  runs?: number
  /** The pods have no `onWarmUp`, as in the README's example. */
  withoutWarmUp?: boolean
  /** The pods do not call `handOver()` before they disconnect. */
  withoutHandOver?: boolean
  /** The number of partitions of a topic that only the new pods subscribe to. */
  addedPartitions?: number
  /** By default the change is a rolling deploy. */
  change?: (deployment: Deployment) => Promise<void>
}

const scenarios: Record<string, Scenario> = {
  defaults: { title: 'deploy, default strategy', withoutProbe: true },
  'no-warm-up': { title: 'the same without `onWarmUp`', withoutProbe: true, withoutWarmUp: true },
  probe: { title: 'deploy with a readiness probe' },
  'no-hand-over': { title: 'the same without `onWarmUp` and `handOver()`', withoutWarmUp: true, withoutHandOver: true },
  surge: { title: 'deploy, `maxUnavailable: 0`', rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }, runs: 1 },
  'no-surge': { title: 'deploy, `maxSurge: 0`', rollingUpdate: { maxSurge: 0, maxUnavailable: 1 }, runs: 1 },
  'pre-stop': { title: 'deploy with a `preStop` hook of 10 s', preStopMs: 10_000, runs: 1 },
  slow: { title: 'deploy of pods that need 40 s to start', startMs: 40_000, runs: 1 },
  'adds-topic': { title: 'a deploy adds a topic', addedPartitions: 12, runs: 1 },
  'scale-out': { title: `6 pods become ${pods}`, from: 6, change: deployment => deployment.scale(pods) },
  kill: { title: 'a pod is killed and replaced', change: deployment => deployment.killPod(), runs: 1 },
  restart: { title: 'a container is killed and restarted', change: deployment => deployment.restartContainer() },
}

const columns: [head: string, figure: keyof Figures, format: (value: number) => string][] = [
  ['partitions moved', 'moves', whole],
  ['most on one pod', 'mostOnPod', whole],
  ['largest share of the added topic', 'addedShare', whole],
  ['longest wait of a record', 'longestWaitMs', seconds],
  ["longest wait on the other pods' partitions", 'othersWaitMs', seconds],
  ['records that waited over 1 s', 'late', whole],
  ['records handled twice', 'repeated', whole],
  ['duration', 'durationMs', seconds],
]

async function main(argv: string[]): Promise<number> {
  const { values } = parseArgs({
    args: argv,
    options: {
      ...comparisonOptions,
      ...otherClientsOptions,
      runs: { type: 'string' },
      bin: { type: 'string' },
      'state-seconds': { type: 'string', default: '3' },
      // The pods' `partitionsConsumedConcurrently`. By default, a partition that waits for its state holds up no other.
      concurrency: { type: 'string', default: String(partitions) },
    },
  })
  if (!/^[1-9]\d*$/.test(values.concurrency)) throw new Error('--concurrency must be a whole number of at least 1')
  const run = { partitionsConsumedConcurrently: Number(values.concurrency) }
  if (values.bin) process.env.PATH = resolve(values.bin) + delimiter + process.env.PATH
  if (!isInstalled()) {
    console.error(howToInstall)
    return 1
  }
  const hasOthers = values['other-clients']
  const chosen = select(scenarios, values.only?.split(',') ?? (hasOthers ? ['probe'] : undefined))
  const sides = hasOthers ? await installSides(values.sides?.split(',')) : select(kafkajsSides())
  const [kafka, api] = await Promise.all([
    startKafka({ asProcesses: true, properties: brokerProperties }),
    startControlPlane(),
  ])
  const results: Result[] = []
  for (const loadMs of values['state-seconds'].split(',').map(state => Number(state) * 1000))
    for (const [name, scenario] of chosen) {
      const { title, withoutWarmUp = false, withoutHandOver = false } = scenario
      const runs = Number(values.runs ?? scenario.runs ?? 3)
      const bySide: Figures[][] = []
      for (const [side, { command, config }] of sides) {
        const pod = { loadMs, run, withoutWarmUp, handOver: !withoutHandOver, ...config }
        const group = await startGroup(kafka, `${name}-${loadMs}-${side}`, pod)
        bySide.push(await measure(new Deployment(api, group, scenario, command), scenario, runs))
      }
      results.push({ title, runs, loadMs, bySide })
    }
  const titles = sides.map(([, { title }]) => title)
  const setting = `${pods} pods, ${partitions} partitions, \`partitionsConsumedConcurrently: ${values.concurrency}\``
  console.log(hasOthers ? pageOfClients(argv, setting, results, titles) : pageOfPairs(argv, setting, results))
  return 0
}

/** A measured scenario. `bySide` has the figures of each run, for each side. */
interface Result {
  title: string
  runs: number
  loadMs: number
  bySide: Figures[][]
}

/** Makes one table, with a row for each scenario. */
function pageOfPairs(argv: string[], setting: string, results: Result[]): string {
  const cells = results.map(({ title, runs, loadMs, bySide }) => {
    const pairs = columns.map(([, key, format]) => {
      const medians = bySide.map(side => median(side, key))
      return medians.some(Number.isNaN) ? '–' : medians.map(format).join(' / ')
    })
    return [title, runs, loadMs ? seconds(loadMs) : '–', whole(median(bySide.at(-1)!, 'least')), ...pairs]
  })
  return `${origin('bench:deploy', argv)}
${setting}. Each cell reads kafkajs' default / this package, as the median of its runs. No record was lost.

${table(['', 'runs', 'state loads in', 'least possible moves', ...columns.map(([head]) => head)], cells)}`
}

/** Makes a table for each scenario, with a row for each side. */
function pageOfClients(argv: string[], setting: string, results: Result[], sides: string[]): string {
  const tables = results.map(({ title, runs, loadMs, bySide }) => {
    const shown = columns.filter(([, key]) => !Number.isNaN(median(bySide.flat(), key)))
    const cellsOf = (side: Figures[]) =>
      shown.map(([, key, format]) =>
        medianAndRange(
          side.map(run => run[key]),
          format,
        ),
      )
    const corner = `${title}, state loads in ${seconds(loadMs)}: median (range) of ${runs}`
    return table(
      [corner, ...shown.map(([head]) => head)],
      bySide.map((side, i) => [sides[i]!, ...cellsOf(side)]),
    )
  })
  return `${origin('bench:deploy', argv, versions.node)}
@confluentinc/kafka-javascript ${versions.confluent}. ${setting}. No record was lost.

${tables.join('\n\n')}`
}

function median(runs: Figures[], key: keyof Figures): number {
  const values = runs.map(run => run[key])
  return percentile(values, 0.5)
}

type Figures = Awaited<ReturnType<typeof measureChange>>

const startGroup = (kafka: KafkaAddress, name: string, pod: Side['config'] & { loadMs: number }) =>
  GroupDriver.start(kafka, {
    groupId: name,
    topics: { [name]: partitions },
    traffic: partitions * 2,
    trafficEveryMs: 500,
    defaultTimeouts: true,
    ...pod,
  })

/** Returns the figures of each run of one side. A side is measured alone, because starting pods take a whole core. */
async function measure(deployment: Deployment, scenario: Scenario, runs: number) {
  const { group } = deployment
  const { from = pods } = scenario
  const results: Figures[] = []
  await deployment.create()
  while (results.length < runs) {
    if (group.running.length !== from) {
      await deployment.scale(from)
      await group.caughtUp(1000)
    }
    results.push(await measureChange(deployment, scenario))
    say(`${group.groupId}: ${JSON.stringify(results.at(-1))}`)
  }
  await group.nothingLost()
  await deployment.close()
  return results
}

async function measureChange(deployment: Deployment, { change, addedPartitions }: Scenario) {
  const { group } = deployment
  const before = await group.balanced()
  const processes = group.running
  const added = addedPartitions && (await deployment.addTopic(addedPartitions))
  const start = now()
  await (change ? change(deployment) : deployment.roll())
  // Partitions can still move to even out the added topic when the totals are even already.
  const end = added ? Math.max(now(), await lastAssignmentAt(group)) : now()
  // The last partitions to move may still be loading, so the records of one more second belong to the change.
  await group.caughtUp(1000)
  const records = waitsOf(group.ledger, start, end + 1000)
  const waits = records.map(({ waitMs }) => waitMs)
  // The other pods are those whose process outlasts the change. A deploy leaves none.
  const others = processes.filter(({ running }) => running).map(({ name }) => name)
  const othersWaits = records
    .filter(record => others.includes(before.get(partitionKey(record))!))
    .map(({ waitMs }) => waitMs)
  const { assignments } = group
  const names = group.running.map(({ name }) => name)
  return {
    moves: countMoves(assignments, start),
    least: fewestMoves(before, names),
    mostOnPod: Math.max(...assignments.filter(({ at }) => at >= start).map(({ partitions }) => partitions.length)),
    addedShare: added ? Math.max(...group.running.map(({ assignment }) => assignment[added]?.length ?? 0)) : Number.NaN,
    longestWaitMs: Math.round(percentile(waits, 1)),
    othersWaitMs: Math.round(percentile(othersWaits, 1)),
    records: records.length,
    late: waits.filter(ms => ms > 1000).length,
    repeated: records.filter(({ isRepeated }) => isRepeated).length,
    durationMs: Math.round(end - start),
  }
}

/** Waits until no assignment has changed for a warm-up and five more seconds, and returns the time of the last one. */
function lastAssignmentAt(group: GroupDriver): Promise<number> {
  return until('that no partition moves any more', () => {
    const last = Math.max(...group.assignments.map(({ at }) => at))
    return now() - last > (group.options.loadMs ?? 0) + 5000 && last
  })
}

runMain(main)
