/**
 * The test oracle: it checks that a plan is optimal, without sharing code with the planner.
 *
 * A plan is a flow in a graph: each partition flows from its row through a cell and a member to the sink. A *row* is
 * the partitions of one topic with replicas in the same racks. A *cell* is one member's part of one topic. Each edge
 * has a cost, and the plan is optimal if no cycle of partition transfers lowers the total cost (Klein, 1967).
 */
import { isMismatch, type OracleGroup, type OracleMember } from './oracle-group'

/** The member that gets each partition, in the order of `OracleGroup.partitions`. */
export type Solution = readonly OracleMember[]

type Edge = Readonly<{ from: number; to: number; cost: number }>

/** Describes the improvements that the oracle finds for the plan. The list is empty for an optimal plan. */
export function findFlaws(group: OracleGroup, solution: Solution): string[] {
  const { partitions } = group
  const loads = countBy(solution)
  const cells = cellCounts(group, solution)
  const rows = new Map<string, number[]>()
  for (const [i, { topic, racks }] of partitions.entries()) {
    const row = `row ${topic} ${racks.join()}`
    if (!rows.get(row)?.push(i)) rows.set(row, [i])
  }
  // The goals, by priority, are balance, racks, few moves and evenly spread topics. Each goal's weight exceeds what one
  // cycle can save in all later goals. A cycle visits each member and row at most once, so `longest` bounds its length.
  const longest = group.members.length + rows.size
  const move = 4 * (partitions.length + longest)
  const offRack = 2 * move * longest
  const balance = 2 * offRack * longest
  if (2 * balance * Math.max(...loads.values()) > Number.MAX_SAFE_INTEGER) throw new Error('too large for exact sums')

  const flaws: string[] = []
  const edges: Edge[] = []
  const nodes = new Map<string | OracleMember, number>()
  const nodeOf = (key: string | OracleMember) => nodes.get(key) ?? nodes.set(key, nodes.size).size - 1
  /**
   * Adds two edges for a connection that carries `count` partitions, where `price(x)` is the cost of the x-th. The
   * forward edge sends one more partition. The backward edge takes the last one back, which refunds its cost.
   */
  const link = (from: number, to: number, count: number, price: (x: number) => number) => {
    edges.push({ from, to, cost: price(count + 1) })
    if (count > 0) edges.push({ from: to, to: from, cost: -price(count) })
  }
  for (const [row, indexes] of rows) {
    const first = partitions[indexes[0]!]!
    const given = countBy(indexes.map(i => solution[i]))
    const owned = countBy(indexes.map(i => partitions[i]!.owner))
    const kept = countBy(indexes.map(i => partitions[i]!.owner === solution[i] && solution[i]))
    for (const member of first.subscribers) {
      const [count = 0, own = 0, stay = 0] = [given.get(member), owned.get(member), kept.get(member)]
      if (stay < Math.min(own, count)) flaws.push(`${member.memberId} could have kept more of its partitions`)
      const rackCost = isMismatch(group, first, member) ? offRack : 0
      link(nodeOf(row), nodeOf(cellOf(first.topic, member)), count, x => rackCost + (x > own ? move : 0))
    }
  }
  for (const member of group.members) {
    for (const cell of [...member.topics].map(topic => cellOf(topic, member)))
      link(nodeOf(cell), nodeOf(member), cells.get(cell) ?? 0, x => 2 * x - 1)
    link(nodeOf(member), nodeOf('sink'), loads.get(member) ?? 0, x => (2 * x - 1) * balance)
  }
  if (hasNegativeCycle(edges, nodes.size)) flaws.push('a cycle of transfers would improve the plan')
  return flaws
}

const cellOf = (topic: string, { memberId }: OracleMember) => `cell ${topic} ${memberId}`

const cellCounts = ({ partitions }: OracleGroup, solution: Solution) =>
  countBy(partitions.map(({ topic }, i) => cellOf(topic, solution[i]!)))

function countBy<Key>(keys: readonly Key[]): Map<Key, number> {
  const counts = new Map<Key, number>()
  for (const key of keys) counts.set(key, (counts.get(key) ?? 0) + 1)
  return counts
}

/** Bellman-Ford: there is a negative cycle if distances still shrink after as many passes as there are nodes. */
function hasNegativeCycle(edges: readonly Edge[], nodes: number): boolean {
  const distance = new Float64Array(nodes)
  for (let round = 0; round <= nodes; round++) {
    let hasConverged = true
    for (const { from, to, cost } of edges) {
      if (distance[from]! + cost >= distance[to]!) continue
      distance[to] = distance[from]! + cost
      hasConverged = false
    }
    if (hasConverged) return false
  }
  return true
}

/** The measures by which plans are compared, by priority: balance, rack mismatches, moves, and spread of topics. */
export function scoreOf(group: OracleGroup, solution: Solution) {
  const loads = countBy(solution)
  const subscribers = group.members.filter(({ topics }) => topics.size > 0)
  return {
    loads: subscribers.map(member => loads.get(member) ?? 0).sort((a, b) => a - b),
    rackMismatches: group.partitions.filter((partition, i) => isMismatch(group, partition, solution[i]!)).length,
    moves: group.partitions.filter(({ owner }, i) => owner !== solution[i]).length,
    spread: sumOfSquares([...cellCounts(group, solution).values()]),
  }
}

type Score = ReturnType<typeof scoreOf>

const sumOfSquares = (numbers: readonly number[]) => numbers.reduce((sum, n) => sum + n * n, 0)

/** Negative if `a` is better. Even loads have the lowest sum of squares: 2 + 2 partitions give 8, and 3 + 1 give 10. */
export const compareScores = (a: Score, b: Score): number =>
  sumOfSquares(a.loads) - sumOfSquares(b.loads) ||
  a.rackMismatches - b.rackMismatches ||
  a.moves - b.moves ||
  a.spread - b.spread
