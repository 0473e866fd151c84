import type { Grid } from './grid'
import type { Levels } from './levels'

/**
 * The topics from which `initialCounts` lets members take partitions. A *class* is a set of interchangeable members, and a
 * *candidate* is one topic that one class may take from. A candidate covers only the *rows* (parts of a topic, see `Grid`) that a
 * balanced plan can give to the class. If any such row has a replica in the class's rack, rows without one are left out.
 */
export interface Candidates {
  /** The index of each class's first candidate. A class's candidates are consecutive, and end where the next class's begin. */
  readonly start: Int32Array
  /** A candidate has one cell (see `Grid`) for each of its rows. The cells of candidate `i` begin at `cells[first[i]]`. */
  readonly first: Int32Array
  readonly cells: Int32Array
  /** For each candidate: the index of its topic, and how many partitions a member gets if that topic is split evenly. */
  readonly topic: Int32Array
  readonly evenShare: Int32Array
  /** For each class of members, 1 if none of the partitions that it can get has a replica in its rack. */
  readonly isOffRack: Uint8Array
}

export function findCandidates(grid: Grid, { ofClass, ofRow }: Levels, evenShare: Int32Array): Candidates {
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
  const readClass = (c: number) => {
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
  }
  for (let c = 0; c < members.length; c++) readClass(c)
  return candidates
}
