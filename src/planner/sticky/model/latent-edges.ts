import { forEach, type Work } from '../../work'
import type { Grid } from './grid'
import type { Shares } from './shares'

/** What a step tells `LatentEdges` about its network, in which row `r` is node `r`, and the members follow the rows. */
export interface Portions {
  /** For each row, its topic. A step that has no use for portions makes each row a topic of its own. */
  readonly topicOf: Int32Array
  /** What a partition costs in a portion without edges: without a rack mismatch (index 0), and with one (index 1). */
  readonly costs: readonly [number, number]
  /** Whether the members of class `c` may get partitions of row `r` over a latent edge. */
  mayUse(c: number, r: number): boolean
  /**
   * Adds the edges of member `m` for the topic whose cells in the member's class are `from` to `to - 1`. If the edges
   * meet in a node, the edge from that node to the member must be added last.
   */
  addEdges(m: number, from: number, to: number): void
}

/**
 * The edges from rows to members that a network leaves out. A *portion* is what one member gets of one topic. A group
 * can have hundreds of times as many portions as partitions, so most portions are empty, before and after. An edge of
 * such a portion is *latent*: it is one bit, and the solver can mostly rule out a *block* of 32 members at once. A
 * portion gets real edges only when it is *opened*: at the start if it is not empty, or to send a partition.
 */
export class LatentEdges {
  private readonly rows: number
  private readonly blocks: number
  /** Each member has a *slot*: bit `slot % 32` of block `slot >> 5`. Members with similar prices are neighbours. */
  private readonly slotOf: Int32Array
  private readonly nodeAt: Int32Array
  /** Each row has `width` words: one per block for its edges, and then one per block for those with a rack mismatch. */
  private readonly bits: Int32Array
  private readonly width: number
  /** For each block, at least the highest price of a member. A row whose edges lead higher can skip the block. */
  private readonly ceiling: Float64Array
  /** For each block, how many members `lowerFrom` has looked at since the ceiling was measured. */
  private readonly looks: Int32Array
  /** For `findMember`: each block's highest turn and members that are not ruled out, and each row's next word. */
  private readonly latest: Int32Array
  private readonly alive: Int32Array
  private readonly nextWord: Int32Array

  constructor(
    private readonly grid: Grid,
    private readonly shares: Shares,
    private readonly portions: Portions,
  ) {
    this.rows = grid.topic.length
    this.blocks = Math.ceil(shares.classOf.length / 32)
    this.slotOf = new Int32Array(shares.classOf.length)
    this.nodeAt = new Int32Array(shares.classOf.length)
    const { first, rack } = grid
    const sizeOf = (c: number) => first[c + 1]! - first[c]!
    const classes = [...rack.keys()].sort((a, b) => rack[a]! - rack[b]! || sizeOf(a) - sizeOf(b))
    let slot = 0
    for (const c of classes)
      for (const m of grid.members[c]!) {
        this.slotOf[m] = slot
        this.nodeAt[slot++] = this.rows + m
      }
    this.width = (grid.offRack.includes(1) ? 2 : 1) * this.blocks
    this.bits = new Int32Array(this.rows * this.width)
    this.ceiling = new Float64Array(this.blocks)
    this.looks = new Int32Array(this.blocks)
    this.latest = new Int32Array(this.blocks)
    this.alive = new Int32Array(this.blocks)
    this.nextWord = new Int32Array(this.rows)
  }

  /** Adds the latent edges. Call it before the first `open`. */
  *build(): Work<void> {
    yield* forEach(this.grid.members, (members, c) => this.addClass(c, this.slotOf[members[0]!]!, members.length))
  }

  private addClass(c: number, firstSlot: number, size: number): void {
    const { bits, portions } = this
    const { first, row } = this.grid
    for (let slot = firstSlot, end = firstSlot + size; slot < end; slot = (slot | 31) + 1) {
      const mask = (-1 >>> (32 - Math.min(32, end - slot))) << (slot & 31)
      for (let cell = first[c]!; cell < first[c + 1]!; cell++)
        if (portions.mayUse(c, row[cell]!)) bits[this.wordOf(cell, slot)]! |= mask
    }
  }

  private wordOf(cell: number, slot: number): number {
    return this.grid.row[cell]! * this.width + this.grid.offRack[cell]! * this.blocks + (slot >> 5)
  }

  /** Opens the portion of member `m` that `cell` belongs to, and returns the last cell of that portion. */
  open(m: number, cell: number): number {
    const { bits } = this
    const { first, row } = this.grid
    const { topicOf } = this.portions
    const c = this.shares.classOf[m]!
    const t = topicOf[row[cell]!]!
    const slot = this.slotOf[m]!
    let from = cell
    while (from > first[c]! && topicOf[row[from - 1]!] === t) from--
    let to = from
    for (; to < first[c + 1]! && topicOf[row[to]!] === t; to++) bits[this.wordOf(to, slot)]! &= ~(1 << (slot & 31))
    this.portions.addEdges(m, from, to)
    return to - 1
  }

  /** Opens the portion that leads from row `r` to the node of a member. */
  openBetween(r: number, node: number): void {
    const { first, row } = this.grid
    const c = this.shares.classOf[node - this.rows]!
    let low = first[c]!
    for (let high = first[c + 1]! - 1; low < high; ) {
      const middle = (low + high) >>> 1
      if (row[middle]! < r) low = middle + 1
      else high = middle
    }
    this.open(node - this.rows, low)
  }

  /** Prepares for `lowerFrom`. Until the next call, prices may only fall. */
  beginLowering(): void {
    this.ceiling.fill(Number.POSITIVE_INFINITY)
  }

  /** Lowers each member's price to at most that of node `v` plus the latent edge, and adds the member to `lowered`. */
  lowerFrom(v: number, price: Float64Array, lowered: number[]): void {
    if (v >= this.rows) return
    const { bits, blocks, width, ceiling } = this
    for (let word = v * width, kind = 0; word < (v + 1) * width; kind++) {
      const offer = price[v]! + this.portions.costs[kind]!
      for (let block = 0; block < blocks; block++, word++)
        if (offer < ceiling[block]! && bits[word] !== 0) this.lowerBlock(block, bits[word]!, v, kind, price, lowered)
    }
  }

  private lowerBlock(block: number, mask: number, r: number, kind: number, price: Float64Array, lowered: number[]) {
    const { nodeAt, looks } = this
    const offer = price[r]! + this.portions.costs[kind]!
    for (let left = mask; left !== 0; left &= left - 1, looks[block]!++) {
      const node = nodeAt[32 * block + lowestBit(left)]!
      if (offer >= price[node]!) continue
      price[node] = offer
      lowered.push(node)
    }
    // Measuring costs as much as 32 looks, so this bounds the time that a useless ceiling can waste.
    if (looks[block]! >= 32) this.measureCeiling(block, price)
  }

  private measureCeiling(block: number, price: Float64Array): void {
    const { nodeAt } = this
    let highest = Number.NEGATIVE_INFINITY
    for (let slot = 32 * block, end = Math.min(slot + 32, nodeAt.length); slot < end; slot++)
      if (price[nodeAt[slot]!]! > highest) highest = price[nodeAt[slot]!]!
    this.ceiling[block] = highest
    this.looks[block] = 0
  }

  /** Prepares for `findMember`. Until the next call, prices must stay the same, and a turn may only change to 0. */
  beginFinding(price: Float64Array, turn: Int32Array): void {
    const { nodeAt, latest } = this
    for (let block = 0; block < this.blocks; block++) this.measureCeiling(block, price)
    latest.fill(0)
    for (let slot = 0; slot < nodeAt.length; slot++)
      latest[slot >> 5] = Math.max(latest[slot >> 5]!, turn[nodeAt[slot]!]!)
    this.alive.fill(-1)
    this.nextWord.fill(0)
  }

  /** Returns the node of a member that has a later turn than `v` and the price of `v` plus the latent edge, or -1. */
  findMember(v: number, price: Float64Array, turn: Int32Array): number {
    if (v >= this.rows) return -1
    const { bits, blocks, width, ceiling, latest, alive, nodeAt } = this
    const local = price[v]! + this.portions.costs[0]
    const remote = price[v]! + this.portions.costs[1]
    for (let word = this.nextWord[v]!; word < width; word++) {
      const block = word < blocks ? word : word - blocks
      const offer = word < blocks ? local : remote
      if (offer > ceiling[block]! || turn[v]! >= latest[block]!) continue
      for (let left = bits[v * width + word]! & alive[block]!; left !== 0; left &= left - 1) {
        const node = nodeAt[32 * block + lowestBit(left)]!
        if (turn[node] === 0) alive[block]! &= ~(left & -left)
        if (offer !== price[node] || turn[node]! <= turn[v]!) continue
        this.nextWord[v] = word
        return node
      }
    }
    return -1
  }
}

const lowestBit = (bits: number) => 31 - Math.clz32(bits & -bits)
