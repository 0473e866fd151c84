import type { Work } from '../../work'
import type { Grid } from '../model/grid'

/**
 * A *pool* is a set of classes and rows (see `Grid`) within which balanced plans differ: in every balanced plan, a
 * member gets partitions only from the rows of its own pool. All classes of a pool have the same level (see `Levels`).
 * Pools are numbered from 0 to `count - 1`, and a number may be unused.
 */
export interface Pools {
  readonly count: number
  readonly ofClass: Int32Array
  readonly ofRow: Int32Array
}

/** One balanced plan: each class's and row's level, and the partition count of each class and each cell. */
interface Balanced {
  readonly ofClass: Int32Array
  readonly ofRow: Int32Array
  readonly load: Int32Array
  readonly counts: Int32Array
}

/**
 * Finds the pools. One balanced plan turns into any other by cycles of transfers within a level. So the pools are the
 * strongly connected components of this graph, in which the *hub* of a level passes an extra partition on:
 *
 *     row ──may give to──► class ──has some of──► row        class ──has room──► hub ──has an extra──► class
 */
export function* findPools(grid: Grid, plan: Balanced): Work<Pools> {
  const classes = plan.ofClass.length
  const rows = plan.ofRow.length
  if (classes === 1) return { count: 1, ofClass: new Int32Array(1), ofRow: new Int32Array(rows) }
  const search = new ComponentSearch(grid, plan)
  for (let c = 0; c < classes; c++) {
    search.start(c)
    while (search.advance()) yield
  }
  const { count, component } = search
  return { count, ofClass: component.subarray(0, classes), ofRow: component.subarray(classes, classes + rows) }
}

/** Gabow's path-based search for strongly connected components. The nodes are, in order: classes, rows, hubs. */
class ComponentSearch {
  count = 0
  /** For each node, its component, or -1 while that is unknown. */
  readonly component: Int32Array
  /** The nodes that have been reached and have no component yet, and each node's place in that list, counted from 1. */
  private readonly open: number[] = []
  private readonly place: Int32Array
  /** The places at which a component may begin. */
  private readonly bounds: number[] = []
  private readonly path: number[] = []
  /** For each node, how many of its arcs have been looked at. */
  private readonly looked: Int32Array
  /** For each class or hub, the nodes that its arcs lead to. The many arcs of a row are read from the grid. */
  private readonly arcs: number[][]
  private readonly firstRow: number
  private readonly firstHub: number

  constructor(
    private readonly grid: Grid,
    private readonly plan: Balanced,
  ) {
    const { ofClass, ofRow, load, counts } = plan
    const { first, row, members } = grid
    const levels = [...new Set(ofClass)]
    this.firstRow = ofClass.length
    this.firstHub = this.firstRow + ofRow.length
    const nodes = this.firstHub + levels.length
    this.component = new Int32Array(nodes).fill(-1)
    this.place = new Int32Array(nodes)
    this.looked = new Int32Array(nodes)
    this.arcs = Array.from({ length: nodes }, () => [])
    ofClass.forEach((level, c) => {
      const hub = this.firstHub + levels.indexOf(level)
      const arcs = this.arcs[c]!
      for (let cell = first[c]!; cell < first[c + 1]!; cell++)
        if (counts[cell]! > 0) arcs.push(this.firstRow + row[cell]!)
      if (load[c]! < level * members[c]!.length) arcs.push(hub)
      if (load[c]! > (level - 1) * members[c]!.length) this.arcs[hub]!.push(c)
    })
  }

  start(v: number): void {
    if (this.place[v] !== 0) return
    this.place[v] = this.open.push(v)
    this.bounds.push(this.place[v]!)
    this.path.push(v)
  }

  /** Searches for a while, and returns whether there is more to do. */
  advance(): boolean {
    const { path, bounds, open } = this
    for (let steps = 0; steps < 64 && path.length > 0; steps++) {
      const v = path[path.length - 1]!
      const next = v >= this.firstRow && v < this.firstHub ? this.nextOfRow(v) : this.nextOfOther(v)
      if (next >= 0) {
        this.start(next)
        continue
      }
      path.pop()
      if (bounds[bounds.length - 1] !== this.place[v]) continue
      for (const node of open.splice(bounds.pop()! - 1)) this.component[node] = this.count
      this.count++
    }
    return path.length > 0
  }

  private nextOfRow(v: number): number {
    const { start, class: classOf } = this.grid.byRow
    const { ofClass, ofRow } = this.plan
    const r = v - this.firstRow
    for (let i = start[r]! + this.looked[v]!; i < start[r + 1]!; i++) {
      if (ofClass[classOf[i]!] !== ofRow[r] || !this.isNew(classOf[i]!)) continue
      this.looked[v] = i + 1 - start[r]!
      return classOf[i]!
    }
    return -1
  }

  private nextOfOther(v: number): number {
    const arcs = this.arcs[v]!
    while (this.looked[v]! < arcs.length) {
      const next = arcs[this.looked[v]!++]!
      if (this.isNew(next)) return next
    }
    return -1
  }

  /** Follows an arc to node `v`. If `v` is open, the arc closes a cycle, which joins the components since `v`. */
  private isNew(v: number): boolean {
    const { bounds, place } = this
    if (place[v] === 0) return true
    if (this.component[v] === -1) while (bounds[bounds.length - 1]! > place[v]!) bounds.pop()
    return false
  }
}
