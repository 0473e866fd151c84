// Prints the table in docs/maintainers/kafkajs-loop.md of what a cluster's maintenance costs with the plain assigner.
// An optional argument names the folder of another build.
import markdownTable from 'markdown-table'
import { root } from '../support/root'
import { range, sleep, sum, topic } from './differential/helpers'
import {
  costOf,
  grow,
  type Maintenance,
  moveAtOnce,
  moveOneByOne,
  moveWithStaleMetadata,
} from './differential/maintenance'
import { Testbed } from './differential/testbed'
import type { Assigner } from './driver/service'
import { modulesOf } from './runner/execute'

const modules = modulesOf(process.argv[2] ?? root)

const restartBrokers: Maintenance = async ({ cluster }) => {
  for (const { id } of cluster.brokers) {
    cluster.stop(id, { clean: true })
    await sleep(20_000)
    cluster.start(id)
    await sleep(20_000)
  }
}

const cases: [name: string, maintenance: Maintenance, loadMs?: number, runs?: number][] = [
  ['partitions move one by one', moveOneByOne],
  ['all partitions move at once, with a load of 4 s', moveAtOnce, 4000],
  ["a follower's partition moves, and metadata are stale for 3 s", moveWithStaleMetadata],
  ['the topic grows', grow],
  // These waits vary widely between runs.
  ['the brokers restart one by one (100 runs)', restartBrokers, 0, 100],
]

/** Starts a pod that pauses at each GROUP_JOIN to load state. */
function startPod(sim: Testbed, loadMs: number) {
  const pod = sim.service({ defaultLoop: true })
  if (loadMs)
    pod.on('GROUP_JOIN', () => {
      pod.consumer.pause([{ topic }])
      return sleep(loadMs).then(() => pod.consumer.resume([{ topic }]))
    })
  return pod.start()
}

async function play(sim: Testbed, maintenance: Maintenance, loadMs: number) {
  for (const _ of range(10)) await startPod(sim, loadMs).then(() => sleep(10_000))
  return costOf(sim, maintenance)
}

async function measure(assigner: Assigner, maintenance: Maintenance, loadMs = 0, runs = 10): Promise<string[]> {
  const costs: Awaited<ReturnType<typeof costOf>>[] = []
  for (const seed of range(runs, 1)) {
    const sim = new Testbed({ brokers: 3, partitions: 30 }, { seed, assigner, modules })
    costs.push(await sim.run(play(sim, maintenance, loadMs)))
  }
  const mean = (figure: keyof (typeof costs)[number]) => sum(costs.map(cost => cost[figure])) / costs.length
  const waits = [mean('meanWaitMs'), mean('longestWaitMs')].map(ms => `${(ms / 1000).toFixed(1)} s`)
  return [mean('rebalances').toFixed(1), mean('joins').toFixed(0), ...waits]
}

async function main() {
  const rows = [['Stock kafkajs / the plain assigner', 'Rebalances', 'GROUP_JOIN events', 'Mean wait', 'Longest wait']]
  for (const [name, ...setup] of cases) {
    const [stock, plain] = [await measure('stock', ...setup), await measure('sticky', ...setup)]
    rows.push([name, ...stock.map((figure, i) => `${figure} / ${plain[i]}`)])
  }
  console.log(markdownTable(rows, { alignDelimiters: false }))
}

void main()
