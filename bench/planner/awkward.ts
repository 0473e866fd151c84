/** Groups that are hard to plan, each beside an ordinary group: the same size, one subscription, and no racks. */
import type { Shape } from '../../src/planner/testing/shapes'
import { run } from '../../test/support/cache'
import { compile } from '../../test/support/compile'
import { percentile } from '../../test/support/figures'
import { say } from '../../test/support/wait'
import { figure, table, whole } from '../live/page'
import type { FirstPlan } from './first-plan'

const shapes: readonly Shape[] = [
  { topics: 3000, perTopic: 1, members: 1000, isNested: true },
  { topics: 1000, perTopic: 3, members: 450, isNested: true, replicas: 2 },
  { topics: 3000, perTopic: 10, members: 2000, replicas: 2 },
  { topics: 180, perTopic: 250, members: 1200, replicas: 1, isUneven: true },
  { topics: 216, perTopic: 250, members: 1440, replicas: 1, isUneven: true },
  { topics: 180, perTopic: 250, members: 1200, isNested: true, replicas: 1, isUneven: true },
  { topics: 600, perTopic: 100, members: 700, isNested: true },
]

function describe({ topics, perTopic, members, isNested, replicas, isUneven }: Shape): string {
  const size = `${whole(topics)} × ${perTopic}, ${whole(members)} members`
  const traits = [
    isNested && 'nested topics',
    replicas && `replicas in ${replicas} of 3 racks`,
    isUneven && 'half own all',
  ]
  return [size, ...traits.filter(Boolean)].join(', ')
}

async function measure(shape: Shape): Promise<FirstPlan> {
  const { stdout } = await run(process.execPath, [compile('bench/planner/first-plan.ts'), JSON.stringify(shape)])
  return JSON.parse(stdout)
}

export async function awkwardTable(runs: number): Promise<string> {
  const rows = []
  for (const shape of shapes) {
    say(describe(shape))
    const awkward: FirstPlan[] = []
    const ordinary: FirstPlan[] = []
    for (let i = 0; i < runs; i++) {
      awkward.push(await measure(shape))
      ordinary.push(await measure({ ...shape, isNested: false, replicas: 0 }))
    }
    const cells = (['cpuMs', 'peakMB'] as const).flatMap(key => {
      const [it, twin] = [awkward, ordinary].map(
        plans =>
          percentile(
            plans.map(each => each[key]),
            0.5,
          )!,
      )
      return [whole(it), whole(twin), figure(it! / twin!)]
    })
    rows.push([describe(shape), ...cells, awkward[0]!.limitReached ? 'reached' : ''])
  }
  return table(['group', 'CPU, ms', 'ordinary', '×', 'peak MB', 'ordinary', '×', 'limit of steps'], rows)
}
