import { forEach, type Work } from '../../work'
import { type EvenCosts, evenCostsFor } from '../model/costs'
import type { Grid } from '../model/grid'
import { LatentEdges, type Portions } from '../model/latent-edges'
import { MinCostFlow } from '../model/min-cost-flow'
import { type EdgeCost, Network } from '../model/network'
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
  return yield* new EvenNetwork(grid, shares, topics, revoking).solve(members)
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
 * Returns an edge cost that also acts as a capacity: the first `count` partitions (see `Network.addEdge`) cost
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
class EvenNetwork implements Portions {
  readonly topicOf: Int32Array
  readonly costs: Portions['costs']
  /** The nodes are, in order: rows, members, the hub, portions. */
  private readonly network: Network
  private readonly latent: LatentEdges
  private readonly firstMember: number
  private readonly hub: number
  /** For each entry of `Shares.own`: how many partitions the member gets, and how many it is revoking already. */
  private readonly counts: Int32Array
  private readonly revoking: Int32Array
  /** The edge costs without a rack mismatch (index 0) and with one (index 1), to be looked up with `Grid.offRack`. */
  private readonly rates: readonly ReturnType<typeof ratesFrom>[]

  constructor(
    private readonly grid: Grid,
    private readonly shares: Shares,
    private readonly topics: readonly Topic[],
    revoking: ReadonlySet<number>,
  ) {
    const rows = grid.topic.length
    this.firstMember = rows
    this.hub = rows + shares.firstShare.length
    this.network = new Network(this.hub + 1, Math.min(shares.own.length, 2 * grid.partitions.length) + this.hub)
    this.counts = new Int32Array(shares.own.length)
    this.revoking = new Int32Array(shares.own.length)
    for (const p of revoking) this.revoking[shares.ofOwner[p]!]!++
    const costs = evenCostsFor(rows, revoking.size)
    this.rates = [ratesFrom(0, costs), ratesFrom(costs.offRack, costs)]
    this.topicOf = grid.topic
    this.costs = [costs.move, costs.offRack + costs.move]
    this.latent = new LatentEdges(grid, shares, this)
  }

  *solve(members: readonly number[]): Work<Int32Array> {
    const { grid, network, latent, topics } = this
    const extras = topics.reduce((sum, topic) => sum + topic.extras, 0)
    network.surplus[this.hub] = -(extras % members.length)
    yield* latent.build()
    yield* forEach(members, m => this.addMember(m, Math.floor(extras / members.length)))
    grid.topic.forEach((t, r) => {
      network.surplus[r] = isSplit(topics[t]!) ? grid.start[r + 1]! - grid.start[r]! : topics[t]!.extras
    })
    yield* new MinCostFlow(network, latent).solve()
    network.addFlowTo(this.counts)
    return this.counts
  }

  /** Opens the portions that a latent edge cannot stand for, and adds the edge member → hub. */
  private addMember(m: number, extras: number): void {
    const { grid, shares, topics } = this
    const firstShare = shares.firstShare[m]!
    const firstCell = grid.first[shares.classOf[m]!]!
    for (let r = 0; r < grid.topic.length; r++) {
      const topic = topics[grid.topic[r]!]!
      const own = shares.own[firstShare + r]!
      if (isSplit(topic)) {
        if (topic.quotient > 0 || own > 0) r = this.latent.open(m, firstCell + r) - firstCell
        continue
      }
      if (topic.quotient > 0) this.counts[firstShare + r] = topic.quotient
      if (topic.extras > 0 && own > topic.quotient) this.latent.open(m, firstCell + r)
    }
    this.network.surplus[this.firstMember + m] = -extras
    this.network.addEdge(this.firstMember + m, this.hub, free, 1, 0)
  }

  mayUse(_: number, r: number): boolean {
    return this.topics[this.grid.topic[r]!]!.extras > 0
  }

  addEdges(m: number, from: number, to: number): void {
    const topic = this.topics[this.grid.topic[this.grid.row[from]!]!]!
    if (isSplit(topic)) this.addSplitTopic(m, from, to, topic)
    else this.addWholeTopic(m, from, topic)
  }

  /** Adds the edges row → portion → member, for a topic that racks have split into several rows. */
  private addSplitTopic(m: number, from: number, to: number, { quotient, extras }: Topic): void {
    const { grid, shares, network, revoking } = this
    const portion = network.addNode(-quotient, 0)
    for (let cell = from; cell < to; cell++) {
      const row = grid.row[cell]!
      const share = shares.firstShare[m]! + row
      const { keptThenMoved, keptThoughRevoked } = this.rates[grid.offRack[cell]!]!
      network.addEdge(row, portion, keptThenMoved, shares.own[share]! - revoking[share]!, 0, share)
      if (revoking[share]! > 0) network.addEdge(row, portion, keptThoughRevoked, revoking[share]!, 0, share)
    }
    if (extras > 0) network.addEdge(portion, this.firstMember + m, free, 1, 0)
  }

  /**
   * Adds the edge for a topic that has a single row. Every member takes its quotient from that row, so the solver only
   * has to place the extras. The edge therefore goes straight from the row to the member.
   */
  private addWholeTopic(m: number, cell: number, { quotient }: Topic): void {
    const { grid, shares, revoking } = this
    const row = grid.row[cell]!
    const share = shares.firstShare[m]! + row
    const { kept, keptThoughRevoked, moved } = this.rates[grid.offRack[cell]!]!
    const spare = shares.own[share]! - quotient
    const cost = spare <= 0 ? moved : spare > revoking[share]! ? kept : keptThoughRevoked
    this.network.addEdge(row, this.firstMember + m, cost, 1, 0, share)
  }
}
