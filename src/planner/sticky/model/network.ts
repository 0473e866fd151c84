/**
 * The cost per partition on an edge. `addEdge` sets how many partitions get the rate `owned`, typically those that can
 * stay with their current owner. Further partitions cost `other`. In addition, n partitions together cost n² × `slope`,
 * which favours an even spread.
 */
export interface EdgeCost {
  readonly owned: number
  readonly other: number
  readonly slope: number
}

const unlisted = -2

/** A flow network with convex edge costs. Its arrays are replaced by longer ones as nodes and edges are added. */
export class Network {
  edges = 0
  /** For each node, how many partitions it has too many (a surplus, positive) or too few (a deficit, negative). */
  surplus: Int32Array
  /** For each node, its price (see `MinCostFlow`). The closer to the final price, the less work the solver has. */
  price: Float64Array
  /**
   * Each edge has two arcs: arc 2 × edge adds flow, and arc 2 × edge + 1 takes flow back. The arcs that leave a node
   * form a linked list, which starts at `lastArc[node]`, continues with `previousArc[arc]`, and ends with -1. Most
   * edges are empty and have nothing to take back, so an arc need not be listed while it is impossible.
   */
  lastArc: Int32Array
  previousArc: Int32Array
  /** Each arc's target node, and the cost of sending one more partition over the arc (Infinity if impossible). */
  to: Int32Array
  cost: Float64Array
  /** For each edge, the number of partitions sent over it, and how many get the rate `EdgeCost.owned`. */
  flow: Int32Array
  private owned: Int32Array
  /** For each edge, the share (see `Shares`) whose count it carries, or -1. */
  private share: Int32Array
  /** For each edge, an index into `edgeCosts`. A network has only a few of those. */
  private kind: Uint8Array
  private readonly edgeCosts: EdgeCost[] = []

  /** @param edges how many edges to make room for at first */
  constructor(
    public nodes: number,
    edges: number,
  ) {
    this.surplus = new Int32Array(nodes)
    this.price = new Float64Array(nodes)
    this.lastArc = new Int32Array(nodes).fill(-1)
    this.previousArc = new Int32Array(2 * edges)
    this.to = new Int32Array(2 * edges)
    this.cost = new Float64Array(2 * edges)
    this.flow = new Int32Array(edges)
    this.owned = new Int32Array(edges)
    this.share = new Int32Array(edges)
    this.kind = new Uint8Array(edges)
  }

  addNode(surplus: number, price: number): number {
    const node = this.nodes++
    if (node === this.price.length) {
      this.surplus = doubled(this.surplus)
      this.price = doubled(this.price)
      this.lastArc = doubled(this.lastArc)
    }
    this.surplus[node] = surplus
    this.price[node] = price
    this.lastArc[node] = -1
    return node
  }

  /** Adds an edge that already carries `flow` partitions. The first `owned` partitions on it cost `edgeCost.owned`. */
  addEdge(from: number, to: number, edgeCost: EdgeCost, owned: number, flow: number, share = -1): void {
    const edge = this.edges++
    if (edge === this.flow.length) this.makeRoomForEdges()
    let kind = 0
    while (kind < this.edgeCosts.length && this.edgeCosts[kind] !== edgeCost) kind++
    if (kind === this.edgeCosts.length) this.edgeCosts.push(edgeCost)
    this.kind[edge] = kind
    this.owned[edge] = owned
    this.flow[edge] = flow
    this.share[edge] = share
    this.to[2 * edge] = to
    this.to[2 * edge + 1] = from
    this.previousArc[2 * edge] = unlisted
    this.previousArc[2 * edge + 1] = unlisted
    this.setCosts(edge)
    this.list(2 * edge)
    this.list(2 * edge + 1)
  }

  private list(arc: number): void {
    if (this.previousArc[arc] !== unlisted || this.cost[arc] === Number.POSITIVE_INFINITY) return
    const from = this.to[arc ^ 1]!
    this.previousArc[arc] = this.lastArc[from]!
    this.lastArc[from] = arc
  }

  /** Takes an impossible arc off the list of node `from`. `listed` is the arc that leads to it in the list, or -1. */
  unlist(from: number, arc: number, listed: number): void {
    if (listed < 0) this.lastArc[from] = this.previousArc[arc]!
    else this.previousArc[listed] = this.previousArc[arc]!
    this.previousArc[arc] = unlisted
  }

  private makeRoomForEdges(): void {
    this.previousArc = doubled(this.previousArc)
    this.to = doubled(this.to)
    this.cost = doubled(this.cost)
    this.flow = doubled(this.flow)
    this.owned = doubled(this.owned)
    this.share = doubled(this.share)
    this.kind = doubled(this.kind)
  }

  hasSurplus(): boolean {
    const { surplus } = this
    for (let v = 0; v < surplus.length; v++) if (surplus[v]! > 0) return true
    return false
  }

  /** Sends one partition over an arc. */
  send(arc: number): void {
    this.flow[arc >> 1]! += arc % 2 === 0 ? 1 : -1
    this.setCosts(arc >> 1)
    this.list(arc ^ 1)
  }

  private setCosts(edge: number): void {
    const { owned, other, slope } = this.edgeCosts[this.kind[edge]!]!
    const x = this.flow[edge]!
    const own = this.owned[edge]!
    this.cost[2 * edge] = (x < own ? owned : other) + slope * (2 * x + 1)
    this.cost[2 * edge + 1] = x === 0 ? Number.POSITIVE_INFINITY : -(x <= own ? owned : other) - slope * (2 * x - 1)
  }

  /** Adds the flow of each edge to the count of its share. */
  addFlowTo(counts: Int32Array): void {
    const { share, flow } = this
    for (let edge = 0; edge < this.edges; edge++)
      if (share[edge]! >= 0 && flow[edge]! > 0) counts[share[edge]!]! += flow[edge]!
  }
}

function doubled<Numbers extends Uint8Array | Int32Array | Float64Array>(numbers: Numbers): Numbers {
  const longer = new (numbers.constructor as new (length: number) => Numbers)(2 * numbers.length)
  longer.set(numbers)
  return longer
}
