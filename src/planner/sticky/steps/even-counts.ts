import { forEach, type Work } from '../../work'
import { type EvenCosts, evenCostsFor } from '../model/costs'
import type { Grid } from '../model/grid'
import { type EdgeCost, MinCostFlow } from '../model/min-cost-flow'
import type { Shares } from '../model/shares'

/**
 * Chooses how many partitions each member gets of each row (a topic or part of one), so that both the members' totals
 * and their counts of each topic differ by at most one. Among such counts the goals are, by priority: few rack
 * mismatches, few moves, and moving the partitions that are already being revoked. The result has the indexes of
 * `Shares.own`.
 *
 * @param members the members that get partitions, in ascending order. Each must subscribe to all topics.
 */
export function* evenCounts(
  grid: Grid,
  shares: Shares,
  members: readonly number[],
  revoking: ReadonlySet<number>,
): Work<Int32Array> {
  const topics = divideTopics(grid, members.length)
  const network = new EvenNetwork(grid, shares, members, topics, revoking)
  yield* forEach(topics, topic => (isSplit(topic) ? network.addSplitTopic(topic) : network.addWholeTopic(topic)))
  network.addMembers(topics.reduce((sum, { extras }) => sum + extras, 0))
  return yield* network.solve()
}

/** Each member gets `quotient` partitions of a topic, and `extras` of the members get one more. */
interface Topic {
  /**
   * The topic's rows in the `Grid`. There is one row, unless the topic's partitions have replicas in different racks.
   */
  readonly rows: readonly number[]
  readonly quotient: number
  readonly extras: number
}

const isSplit = ({ rows }: Topic) => rows.length > 1

function divideTopics({ topic, start }: Grid, members: number): Topic[] {
  const rowsOf: number[][] = []
  for (let row = 0; row < topic.length; row++) (rowsOf[topic[row]!] ??= []).push(row)
  return rowsOf.map(rows => {
    const size = start[rows.at(-1)! + 1]! - start[rows[0]!]!
    return { rows, quotient: Math.floor(size / members), extras: size % members }
  })
}

/**
 * Returns an edge cost that also acts as a capacity: the first `count` partitions (see `EvenNetwork.addEdge`) cost
 * `cost` each, and any further partition costs Infinity.
 */
const limited = (cost: number): EdgeCost => ({ owned: cost, other: Number.POSITIVE_INFINITY, slope: 0 })
const free = limited(0)

/**
 * The kinds of cost that an edge from a row to a member can have. `base` is added for every partition: it is the cost
 * of a rack mismatch, or 0.
 */
const ratesFrom = (base: number, { move, keepRevoked }: EvenCosts) => ({
  kept: limited(base),
  keptThoughRevoked: limited(base + keepRevoked),
  moved: limited(base + move),
  keptThenMoved: { owned: base, other: base + move, slope: 0 },
})

/**
 * A flow network in which every possible flow is a plan with even topics and even totals, and the reverse.
 *
 * Each member gets the `quotient` of every topic, and the remaining partitions of a topic are its *extras*. A *portion*
 * is the node for what one member gets of one topic. The *hub* is a single node. Partitions flow from left to right,
 * and each node keeps the number that is written below it:
 *
 *     row ──any number──► portion ──at most 1──► member ──at most 1──► hub
 *     supplies its        the topic's            all extras divided    the remainder of
 *     partitions          quotient               by the member count   that division
 *
 * The first limit of 1 lets a member have at most one extra of each topic, which makes the topics even. The second
 * limit makes the totals even. Only the edges that leave a row have a cost, so the cheapest flow is the best plan.
 */
class EvenNetwork {
  private readonly solver: MinCostFlow
  /** The nodes are, in order: rows, members, the hub, portions. */
  private readonly firstMember: number
  private readonly hub: number
  private nextPortion: number
  private nextEdge = 0
  /** For each edge that leaves a row, the entry of `counts` to which its flow is added. -1 for the other edges. */
  private readonly shareOfEdge: Int32Array
  /** For each entry of `Shares.own`: how many partitions the member gets, and how many it is revoking already. */
  private readonly counts: Int32Array
  private readonly revoking: Int32Array
  /** The edge costs without a rack mismatch (index 0) and with one (index 1), to be looked up with `Grid.offRack`. */
  private readonly rates: readonly ReturnType<typeof ratesFrom>[]

  constructor(
    private readonly grid: Grid,
    private readonly shares: Shares,
    private readonly members: readonly number[],
    topics: readonly Topic[],
    revoking: ReadonlySet<number>,
  ) {
    const rows = grid.topic.length
    const portions = topics.filter(isSplit).length * members.length
    const mostEdges = shares.own.length + revoking.size + portions + members.length
    this.firstMember = rows
    this.hub = rows + members.length
    this.nextPortion = this.hub + 1
    this.solver = new MinCostFlow(this.nextPortion + portions, mostEdges)
    this.shareOfEdge = new Int32Array(mostEdges)
    this.counts = new Int32Array(shares.own.length)
    this.revoking = new Int32Array(shares.own.length)
    for (const p of revoking) this.revoking[shares.ofOwner[p]!]!++
    const costs = evenCostsFor(rows, revoking.size)
    this.rates = [ratesFrom(0, costs), ratesFrom(costs.offRack, costs)]
  }

  /** Adds a topic that racks have split into several rows, with the edges row → portion → member. */
  addSplitTopic({ rows, quotient, extras }: Topic): void {
    const { grid, shares, revoking } = this
    for (const row of rows) this.solver.setSurplus(row, grid.start[row + 1]! - grid.start[row]!)
    this.members.forEach((m, i) => {
      const portion = this.nextPortion++
      this.solver.setSurplus(portion, -quotient)
      for (const row of rows) {
        const share = shares.firstShare[m]! + row
        const { keptThenMoved, keptThoughRevoked } = this.ratesOf(row, m)
        this.addEdge(row, portion, shares.own[share]! - revoking[share]!, keptThenMoved, share)
        if (revoking[share]! > 0) this.addEdge(row, portion, revoking[share]!, keptThoughRevoked, share)
      }
      if (extras > 0) this.addEdge(portion, this.firstMember + i, 1, free)
    })
  }

  /**
   * Adds a topic that has a single row. Every member takes its quotient from that row, so the solver only has to place
   * the extras. The edges therefore go straight from the row to the members, without portions.
   */
  addWholeTopic({ rows, quotient, extras }: Topic): void {
    const { shares, revoking } = this
    const row = rows[0]!
    this.solver.setSurplus(row, extras)
    this.members.forEach((m, i) => {
      const share = shares.firstShare[m]! + row
      this.counts[share] = quotient
      if (extras === 0) return
      const { kept, keptThoughRevoked, moved } = this.ratesOf(row, m)
      const spare = shares.own[share]! - quotient
      const cost = spare <= 0 ? moved : spare > revoking[share]! ? kept : keptThoughRevoked
      this.addEdge(row, this.firstMember + i, 1, cost, share)
    })
  }

  /** Adds the edges member → hub. `extras` is the number of extras of all topics together. */
  addMembers(extras: number): void {
    this.solver.setSurplus(this.hub, -(extras % this.members.length))
    for (let member = this.firstMember; member < this.hub; member++) {
      this.solver.setSurplus(member, -Math.floor(extras / this.members.length))
      this.addEdge(member, this.hub, 1, free)
    }
  }

  *solve(): Work<Int32Array> {
    yield* this.solver.solve()
    return this.readCounts()
  }

  private readCounts(): Int32Array {
    const { counts, shareOfEdge, solver } = this
    for (let edge = 0; edge < this.nextEdge; edge++)
      if (shareOfEdge[edge]! >= 0) counts[shareOfEdge[edge]!]! += solver.flow[edge]!
    return counts
  }

  private ratesOf(row: number, m: number) {
    const { offRack, first } = this.grid
    return this.rates[offRack[first[this.shares.classOf[m]!]! + row]!]!
  }

  /** The first `count` partitions on the edge cost `cost.owned`. */
  private addEdge(from: number, to: number, count: number, cost: EdgeCost, share = -1): void {
    const edge = this.nextEdge++
    this.shareOfEdge[edge] = share
    this.solver.addEdge(edge, cost, from, to, count)
  }
}
