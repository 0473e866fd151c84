import { expect, test } from '@jest/globals'
import { plan } from '../../index'
import { numberGroup } from '../../input/numbered-group'
import { group } from '../../testing/notation'
import { times } from '../../testing/random-requests'
import { runAtOnce } from '../../work'
import { costsFor, evenCostsFor } from './costs'
import { makeGrid } from './grid'
import { LatentEdges } from './latent-edges'
import { MinCostFlow, staysExact } from './min-cost-flow'
import { Network } from './network'
import { readShares } from './shares'

const million = 1_000_000

test.each([1, 1000, 100_000, 200_000, million])('both flows are exact for a million partitions in %d rows', rows => {
  for (const members of [2, 200, 8000]) {
    const { offRack, keep } = costsFor(million, members, rows)
    expect(staysExact(offRack + 2 * keep, Math.min(members, rows))).toBe(true)
  }
  for (const revoking of [0, 1000, million]) {
    const { offRack, move, keepRevoked } = evenCostsFor(rows, revoking)
    expect(staysExact(offRack + move, rows)).toBe(true)
    expect(offRack).toBeGreaterThan(move * rows)
    expect(move).toBeGreaterThan(keepRevoked * Math.min(revoking, rows))
  }
})

test('the solver throws rather than compute with rounded prices', () => {
  const network = new Network(3, 2)
  network.surplus.set([1, 0, -1])
  network.addEdge(0, 1, { owned: 0, other: 2 ** 53, slope: 0 }, 0, 0)
  network.addEdge(1, 2, { owned: 0, other: 1, slope: 0 }, 0, 0)
  const grid = makeGrid(numberGroup({ topics: {}, members: [] }), undefined)
  const shares = runAtOnce(readShares(grid, new Int32Array()))
  const none = new LatentEdges(grid, shares, { topicOf: grid.topic, costs: [0, 0], mayUse: () => false, addEdges() {} })
  expect(() => runAtOnce(new MinCostFlow(network, none).solve())).toThrow(/exact/)
})

test('a million partitions in racks are evened out with the fewest mismatches and moves', () => {
  // Each of two members owns every other topic, of which 600 partitions are in its rack only, and 400 in both. It has to
  // give up those 400, and 100 more. It is revoking the first 100.
  const names = times(1000, t => `t${t}`)
  const ids = times(1000, p => p)
  const replicas = ['r0', 'r1'].map(rack => ids.map(p => (p < 600 ? [rack] : ['r0', 'r1'])))
  const listsOf = (m: number, partitions: number[]) =>
    names.filter((_, t) => t % 2 === m).map(topic => ({ topic, partitions }))
  const member = (m: number) => ({ rackId: `r${m}`, owned: listsOf(m, ids), revoked: listsOf(m, ids.slice(0, 100)) })
  const topics = Object.fromEntries(names.map((name, t) => [name, replicas[t % 2]!]))
  const result = plan(group(topics, { a: member(0), b: member(1) }, 'cooperative-sticky'))
  expect(result.report).toMatchObject({ partitions: million, rackMismatches: 100_000, withheld: 500_000 })
  expect(result.assignment('a')[0]!.partitions).toEqual(ids.slice(100, 600))
})
