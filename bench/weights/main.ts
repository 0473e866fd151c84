/** `npm run bench:weights -- [--seeds 5]`: a simulated group without weights, with right ones, and with measured ones. */
import { parseArgs } from 'node:util'
import type { AssignorOptions } from '../../src'
import { range } from '../../test/simulation/differential/helpers'
import { minutes, Shop } from '../../test/simulation/differential/shop'
import { Testbed } from '../../test/simulation/differential/testbed'
import { modulesOf } from '../../test/simulation/runner/execute'
import { percentile } from '../../test/support/figures'
import { root } from '../../test/support/root'
import { table } from '../live/page'

const seeds = Number(parseArgs({ options: { seeds: { type: 'string', default: '5' } } }).values.seeds)
const [pods, partitions] = [6, 24]
const [busy, quiet, slowness] = [0.45, 0.1, 4]

/** What a user would write. `inspect --load` counts records, so for slow ones the user has to know better. */
const sides: Record<string, (tenants: number[]) => AssignorOptions['weights']> = {
  'no weights': () => undefined,
  'by hand': tenants => ({ orders: Object.fromEntries(tenants.map(id => [id, busy / quiet])) }),
  measured: () => 'measured',
}
const loadsOf = (tenants: number[]) => range(partitions).map(id => (tenants.includes(id) ? busy : quiet))

async function play(kind: string, side: string, seed: number) {
  const sim = new Testbed({ partitions }, { seed, assigner: 'cooperative', modules: modulesOf(root) })
  // The first pod keeps these two, and the seed chooses a third.
  const tenants = [0, 1, 2 + ((7 * seed) % (partitions - 2))]
  const slow = Object.fromEntries(kind === 'a slow tenant' ? tenants.map(id => [id, slowness]) : [])
  const optionsOf = (version: number) => ({ version: `v${version}`, weights: sides[side]!(tenants) })
  const shop = new Shop(sim, loadsOf(tenants), { pods, optionsOf, slow, recordMs: 500, isRandom: true })
  const script = async () => {
    await shop.open().then(() => minutes(10))
    if (kind.startsWith('tenants move')) {
      const fullest = range(partitions).reduce((a, b) => (shop.besides(b).length > shop.besides(a).length ? b : a), 23)
      shop.loads = loadsOf([...shop.besides(fullest).slice(-2), tenants[0]!])
      await minutes(15)
    }
    shop.waits.length = 0
    await minutes(10)
    const figures = { heaviest: shop.heaviest, waitMs: percentile(shop.waits, 0.99) }
    return { ...figures, moves: kind === 'a steady skew' ? (await shop.count(() => shop.deploy())).moves : 0 }
  }
  return sim.run(script())
}

async function main(): Promise<void> {
  const rows: string[][] = []
  const moves = [`moves in a deploy of ${partitions} partitions`]
  for (const kind of ['a steady skew', 'a slow tenant', 'tenants move, without a deploy']) {
    const row = [kind]
    for (const side of Object.keys(sides)) {
      const runs: Awaited<ReturnType<typeof play>>[] = []
      for (const seed of range(seeds, 1)) runs.push(await play(kind, side, seed))
      const medianOf = (name: 'heaviest' | 'moves') =>
        percentile(
          runs.map(run => run[name]),
          0.5,
        )
      row.push(`${medianOf('heaviest').toFixed(2)}; ${Math.round(Math.max(...runs.map(run => run.waitMs)) / 1000)} s`)
      if (kind === 'a steady skew') moves.push(String(medianOf('moves')))
    }
    rows.push(row)
  }
  const title = `simulated, ${seeds} seeds: the heaviest pod over the bound; p99 wait of the worst seed`
  console.log(table([title, ...Object.keys(sides)], [...rows, moves]))
}

void main()
