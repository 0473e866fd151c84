import type { Grid } from '../../model/grid'
import type { Pools } from '../pools'

/**
 * The topics from which `initialCounts` lets each class of members take partitions. A *candidate* is a pair of a class
 * and such a topic. (`Grid` defines class, row and cell.)
 *
 * A candidate has one cell for each row of the topic that the class may use. A class may use only the rows of its own
 * pool (see `Pools`). If some of those rows have a replica in the class's rack, the class may use only these.
 */
export interface Candidates {
  /** The candidates of member class `c` have the indexes `start[c]` to `start[c + 1] - 1`. */
  readonly start: Int32Array
  /** The cells of candidate `i` are `cells[first[i]]` to `cells[first[i + 1] - 1]`, as indexes into `Grid`. */
  readonly first: Int32Array
  readonly cells: Int32Array
  /** For each candidate: its topic's index, and how many partitions a member gets if that topic is split evenly. */
  readonly topic: Int32Array
  readonly evenShare: Int32Array
  /** For each class of members, 1 if the members' rack has no replica of any partition that they can get. */
  readonly isOffRack: Uint8Array
}

export function findCandidates(grid: Grid, { ofClass, ofRow }: Pools, evenShare: Int32Array): Candidates {
  const { row, topic, offRack, members } = grid
  const candidates: Candidates = {
    start: new Int32Array(members.length + 1),
    first: new Int32Array(row.length + 1),
    cells: new Int32Array(row.length),
    topic: new Int32Array(row.length),
    evenShare: new Int32Array(row.length),
    isOffRack: new Uint8Array(members.length),
  }
  let count = 0
  let size = 0
  members.forEach((_, c) => {
    const end = grid.first[c + 1]!
    let isOffRack = true
    for (let cell = grid.first[c]!; isOffRack && cell < end; cell++)
      isOffRack = offRack[cell] === 1 || ofRow[row[cell]!] !== ofClass[c]
    for (let cell = grid.first[c]!, last = -1; cell < end; cell++) {
      const r = row[cell]!
      if (ofRow[r] !== ofClass[c] || (offRack[cell] === 1 && !isOffRack)) continue
      if (topic[r] !== last) {
        last = topic[r]!
        candidates.topic[count] = last
        candidates.evenShare[count++] = evenShare[r]!
      }
      candidates.cells[size++] = cell
      candidates.first[count] = size
    }
    candidates.start[c + 1] = count
    candidates.isOffRack[c] = isOffRack ? 1 : 0
  })
  return candidates
}
