/**
 * The queue of Dijkstra's algorithm: it returns the node with the least distance first. Most nodes are as far away as
 * the node that was returned last, so those wait in a plain queue, and only the others in a binary heap.
 */
export class NodeQueue {
  /** The distance of the node that was returned last. */
  least = 0
  private readonly nearest: number[] = []
  private head = 0
  private tail = 0
  private readonly nodes: number[] = []
  private readonly distances: number[] = []

  push(node: number, distance: number): void {
    const { nodes, distances } = this
    if (distance === this.least) {
      this.nearest[this.tail++] = node
      return
    }
    let i = nodes.length
    for (; i > 0 && distances[(i - 1) >> 1]! > distance; i = (i - 1) >> 1) this.put(i, (i - 1) >> 1)
    nodes[i] = node
    distances[i] = distance
  }

  clear(): void {
    this.least = 0
    this.head = 0
    this.tail = 0
    this.nodes.length = 0
    this.distances.length = 0
  }

  pop(): number {
    const { nearest, nodes, distances } = this
    if (this.head < this.tail) return nearest[this.head++]!
    this.head = 0
    this.tail = 0
    if (nodes.length === 0) throw new RangeError('no path leads to a deficit')
    const node = nodes[0]!
    this.least = distances[0]!
    const last = nodes.length - 1
    let i = 0
    for (let child = 1; child < last; i = child, child = 2 * i + 1) {
      if (distances[child + 1]! < distances[child]!) child++
      if (distances[child]! >= distances[last]!) break
      this.put(i, child)
    }
    this.put(i, last)
    nodes.pop()
    distances.pop()
    return node
  }

  private put(place: number, from: number): void {
    this.nodes[place] = this.nodes[from]!
    this.distances[place] = this.distances[from]!
  }
}
