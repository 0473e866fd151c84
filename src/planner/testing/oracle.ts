/**
 * The test oracle: it checks that a plan is optimal, without sharing code with the planner.
 *
 * A plan is treated as a flow in a graph: each partition flows from its row through a cell and a member to the sink. A *row* is
 * the partitions of one topic whose replicas are in the same racks. A *cell* is one member's part of one topic. Each edge has a
 * cost, and the plan is optimal if no cycle of partition transfers lowers the total cost (Klein, 1967).
 */
import { isMismatch, type OracleGroup, type OracleMember, type Partition } from './oracle-group'

/** The member that gets each partition, in the order of `OracleGroup.partitions`. */
export type Solution = readonly OracleMember[]

interface Edge {
  readonly from: number
  readonly to: number
  readonly cost: number
}

/** Describes the improvements that the oracle finds for the plan. The list is empty for an optimal plan. */
export function findFlaws(group: OracleGroup, solution: Solution): string[] {
  const nodes = new Map<string, number>()
  const nodeOf = (name: string) => {
    if (!nodes.has(name)) nodes.set(name, nodes.size)
    return nodes.get(name)!
  }
  const sink = nodeOf('sink')
  const members = group.members.filter(({ topics }) => topics.size > 0)
  const rowOf = ({ topic, racks }: Partition) => JSON.stringify([topic, ...[...racks].sort()])
  const load = new Map<OracleMember, number>(members.map(member => [member, 0]))
  for (const member of solution) load.set(member, load.get(member)! + 1)
  // The goals, by priority, are balance, racks, few moves and evenly spread topics. Each goal's weight exceeds what one cycle can
  // save in all later goals. A cycle visits each member and row at most once, so `longest` bounds its length.
  const longest = members.length + new Set(group.partitions.map(rowOf)).size
  const move = 4 * (group.partitions.length + longest)
  const offRack = 2 * move * longest
  const balance = 2 * offRack * longest
  if (2 * balance * Math.max(...load.values()) > Number.MAX_SAFE_INTEGER) throw new Error('too large for exact sums')

  const cells = new Map<string, Cell>()
  group.partitions.forEach((partition, i) => {
    const { topic, owner, subscribers } = partition
    const row = nodeOf(`row ${rowOf(partition)}`)
    for (const member of subscribers) {
      const key = JSON.stringify([topic, member.memberId])
      let cell = cells.get(key)
      if (!cell) cells.set(key, (cell = { node: nodeOf(`cell ${key}`), member, count: 0, rows: new Map() }))
      let part = cell.rows.get(row)
      if (!part)
        cell.rows.set(
          row,
          (part = { count: 0, own: 0, kept: 0, offRack: isMismatch(group, partition, member) ? offRack : 0 }),
        )
      if (owner === member) part.own++
      if (solution[i] !== member) continue
      part.count++
      cell.count++
      if (owner === member) part.kept++
    }
  })

  const flaws: string[] = []
  const edges: Edge[] = []
  /**
   * Adds two edges for a connection that carries `count` partitions, where `price(x)` is the cost of the x-th. The forward edge
   * stands for sending one more partition. The backward edge stands for taking the last one back, which refunds its cost.
   */
  const link = (from: number, to: number, count: number, price: (x: number) => number) => {
    edges.push({ from, to, cost: price(count + 1) })
    if (count > 0) edges.push({ from: to, to: from, cost: -price(count) })
  }
  for (const { node, member, count, rows } of cells.values()) {
    for (const [row, part] of rows) {
      if (part.kept < Math.min(part.own, part.count))
        flaws.push(`${member.memberId} could have kept more of its partitions`)
      link(row, node, part.count, x => part.offRack + (x > part.own ? move : 0))
    }
    link(node, nodeOf(`member ${member.memberId}`), count, x => 2 * x - 1)
  }
  for (const member of members)
    link(nodeOf(`member ${member.memberId}`), sink, load.get(member)!, x => (2 * x - 1) * balance)
  if (hasNegativeCycle(edges, nodes.size)) flaws.push('a cycle of transfers would improve the plan')
  return flaws
}

interface Cell {
  readonly node: number
  readonly member: OracleMember
  count: number
  readonly rows: Map<number, { count: number; own: number; kept: number; readonly offRack: number }>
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

/** The measures by which plans are compared, in order of priority: balance, rack mismatches, moves, and spread of topics. */
export interface Score {
  /** Partition counts of the members with a subscription, ascending. */
  readonly loads: readonly number[]
  readonly rackMismatches: number
  readonly moves: number
  readonly spread: number
}

export function scoreOf(group: OracleGroup, solution: Solution): Score {
  const loads = new Map(group.members.filter(member => member.topics.size > 0).map(member => [member, 0]))
  const cells = new Map<string, number>()
  let rackMismatches = 0
  let moves = 0
  group.partitions.forEach((partition, i) => {
    const member = solution[i]!
    loads.set(member, loads.get(member)! + 1)
    const cell = JSON.stringify([partition.topic, member.memberId])
    cells.set(cell, (cells.get(cell) ?? 0) + 1)
    if (isMismatch(group, partition, member)) rackMismatches++
    if (partition.owner !== member) moves++
  })
  return {
    loads: [...loads.values()].sort((a, b) => a - b),
    rackMismatches,
    moves,
    spread: sumOfSquares(cells.values()),
  }
}

function sumOfSquares(numbers: Iterable<number>): number {
  let sum = 0
  for (const n of numbers) sum += n * n
  return sum
}

/** Negative if `a` is the better plan. Even loads have the lowest sum of squares: 2 + 2 partitions give 8, and 3 + 1 give 10. */
export function compareScores(a: Score, b: Score): number {
  return (
    sumOfSquares(a.loads) - sumOfSquares(b.loads) ||
    a.rackMismatches - b.rackMismatches ||
    a.moves - b.moves ||
    a.spread - b.spread
  )
}
