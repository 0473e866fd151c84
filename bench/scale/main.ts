/**
 * Measures a large group on Node 24: with stock kafkajs, `cooperativeStickyAssignor()` (`ours`) and `stickyAssignor()`
 * (`plain`). It starts under an injected fault, as if the broker were `creating` its partitions. Then the members of one
 * process `leave` and `return`, and the group goes on `running`.
 *
 *     npm run bench:scale -- [--only creating,leave,return,running] [--sides ours,plain] [--runs 3] [--members 200]
 *                            [--processes 10] [--partitions 3000] [--topics 30] [--settle-seconds 30]
 *                            [--step-seconds 10] [--running-seconds 90] [--options '{"stateDirectory":false}']
 *
 * With `--runs 1 --running-seconds 15`, it takes about five minutes.
 */
import { randomUUID } from 'node:crypto'
import { parseArgs } from 'node:util'
import { movedBetween, type Owners } from '../../test/support/broker-view'
import { percentile } from '../../test/support/figures'
import { installNodeRelease, nodeReleases } from '../../test/support/node-releases'
import { runMain } from '../../test/support/run-main'
import { createTopics } from '../../test/support/topics'
import { now, sleep, until } from '../../test/support/wait'
import { type Broker, startBroker, withTraffic } from '../live/broker'
import { startChild } from '../live/child'
import { comparisonOptions, inTurns } from '../live/compare'
import type { Target } from '../live/measured'
import { figure, origin, select, table } from '../live/page'
import type { MembersCommands } from './members'

/** `megabytes` is the highest of any process since its start. The others cover one step of the group. */
type Step = Partial<Record<keyof typeof units, number>>

const units = {
  seconds: 'stable after, s',
  moved: 'partitions moved',
  cpuSeconds: 'CPU of all processes, s',
  crashes: 'crashes',
  megabytes: 'peak memory of a process, MB',
  heapMegabytes: 'largest heap after a garbage collection, MB',
  stallMs: 'longest stall of an event loop, CPU ms',
}

const rows: Record<string, (keyof Step)[]> = {
  // The time until the group is stable is left out, because it would only compare reactions to the injected fault.
  creating: ['cpuSeconds', 'megabytes', 'stallMs', 'crashes'],
  leave: ['seconds', 'moved', 'cpuSeconds', 'stallMs'],
  return: ['seconds', 'moved', 'cpuSeconds', 'stallMs'],
  running: ['cpuSeconds', 'megabytes', 'heapMegabytes'],
}

const titles = { ours: '`cooperativeStickyAssignor()`', plain: '`stickyAssignor()`' }

const { values } = parseArgs({
  options: {
    ...comparisonOptions,
    members: { type: 'string', default: '200' },
    processes: { type: 'string', default: '10' },
    partitions: { type: 'string', default: '3000' },
    topics: { type: 'string', default: '30' },
    'settle-seconds': { type: 'string', default: '30' },
    'step-seconds': { type: 'string', default: '10' },
    'running-seconds': { type: 'string', default: '90' },
    sides: { type: 'string' },
    options: { type: 'string', default: '{}' },
  },
})
const chosen = select(rows, values.only?.split(','))
const sides = select(titles, values.sides?.split(',')) as [keyof typeof titles, string][]
const wanted = chosen.map(([name]) => name)
const topics = Array.from({ length: Number(values.topics) }, (_, i) => `scale-${i}`)
const names = Array.from({ length: Number(values.members) }, (_, i) => `member-${i}`)
const processes = Number(values.processes)
const namesIn = (process: number) => names.filter((_, i) => i % processes === process)
const partitionCount = Number(values.partitions)
/** The minimum length of a step, and half that of the start. CPU times compare only if every side is stable by then. */
const stepSeconds = Number(values['step-seconds'])

async function main(argv: string[]): Promise<number> {
  const partitions = partitionCount / topics.length
  if (!Number.isInteger(partitions)) throw new Error('--partitions must be a multiple of --topics')
  if (processes < 2) throw new Error('--processes must be 2 or more')

  const node = await installNodeRelease(nodeReleases[24])
  const broker = await startBroker()
  for (const topic of topics) await createTopics(broker.admin, { [topic]: partitions })
  const results = await withTraffic(broker, { topics, partitions, perSecond: 50, isRandom: true }, async () => {
    // Wait before measuring, because the broker stays busy with the new partitions long after it reports them as ready.
    await sleep(Number(values['settle-seconds']) * 1000)
    const contenders = ['stock' as const, ...sides.map(([side]) => side)]
    return inTurns('scale', contenders, Number(values.runs), contender => measure(broker, contender, node))
  })
  const lines = chosen.flatMap(([name, shown]) =>
    shown.map(key => {
      const median = (side: Target['contender']) =>
        percentile(
          results[side].map(steps => steps[name]![key]!),
          0.5,
        )
      const stock = median('stock')
      const besideStock = sides.flatMap(([side]) => [
        figure(median(side)),
        stock > 0 ? figure(median(side) / stock) : '–',
      ])
      return [`\`${name}\`: ${units[key]}`, figure(stock), ...besideStock]
    }),
  )
  const heads = [`median of ${values.runs}`, 'kafkajs', ...sides.flatMap(([, title]) => [title, 'ratio'])]
  console.log(`${origin('bench:scale', argv, nodeReleases[24])}\n\n${table(heads, lines)}`)
  return 0
}

/**
 * Starts a group, lets the members of one process leave, and starts them again. Returns those of the steps that
 * are in `wanted`. If `creating` is, the group starts as if the broker were still creating the partitions.
 */
async function measure(broker: Broker, contender: Target['contender'], node: string) {
  const groupId = randomUUID()
  const children = Array.from({ length: processes }, () => startChild<MembersCommands>('bench/scale/members.ts', node))
  const target = { contender, broker: broker.address, groupId, topics, options: JSON.parse(values.options) }
  const start = (process: number) => children[process]!.call('start', { ...target, names: namesIn(process) })
  const usage = () => Promise.all(children.map(child => child.call('usage')))
  let owners: Owners = new Map()

  async function stableJoins(members: number) {
    const joins = (await Promise.all(children.map(child => child.call('joins')))).flat()
    const owned = joins.flatMap(({ partitions }) => partitions)
    const shares = joins.map(({ partitions }) => partitions.length)
    const isOwnedOnce = owned.length === partitionCount && new Set(owned).size === partitionCount
    if (joins.length < members || !isOwnedOnce || Math.max(...shares) - Math.min(...shares) > 1) return false
    const { groups } = await broker.admin.describeGroups([groupId])
    return groups[0]!.state === 'Stable' && joins
  }

  async function step(members: number, seconds: number, change: () => Promise<unknown>): Promise<Step> {
    const [ownersBefore, before, from] = [owners, await usage(), now()]
    await Promise.all([change(), sleep(seconds * 1000)])
    const joins = await until('that the group is stable', () => stableJoins(members), { everyMs: 500 })
    owners = new Map(joins.flatMap(({ name, partitions }) => partitions.map(partition => [partition, name])))
    const after = await usage()
    const added = (key: 'cpuSeconds' | 'crashes') =>
      after.reduce((sum, each, i) => sum + each[key] - before[i]![key], 0)
    return {
      seconds: (Math.max(...joins.map(({ at }) => at)) - from) / 1000,
      moved: movedBetween(ownersBefore, owners).length,
      cpuSeconds: added('cpuSeconds'),
      crashes: added('crashes'),
      megabytes: Math.max(...after.map(each => each.megabytes)),
      stallMs: Math.max(...after.map(each => each.stallMs)),
    }
  }

  try {
    const steps: Record<string, Step> = {}
    steps.creating = await step(names.length, 2 * stepSeconds, async () => {
      const failsUntil = wanted.includes('creating') ? now() + 2000 * stepSeconds : 0
      await Promise.all(children.map(child => child.call('failLookupsUntil', failsUntil)))
      await Promise.all(children.map((_, process) => start(process)))
    })
    if (wanted.every(name => name === 'creating')) return steps
    steps.leave = await step(names.length - namesIn(0).length, stepSeconds, () => children[0]!.call('leave'))
    steps.return = await step(names.length, stepSeconds, () => start(0))
    if (!wanted.includes('running')) return steps
    steps.running = await step(names.length, Number(values['running-seconds']), async () => {})
    // Only the last step forces a garbage collection, which would lower the peak memory of later steps.
    steps.running.heapMegabytes = Math.max(...(await Promise.all(children.map(child => child.call('heapMegabytes')))))
    return steps
  } finally {
    await Promise.all(children.map(child => child.kill()))
  }
}

runMain(main)
