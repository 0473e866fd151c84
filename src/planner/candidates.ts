import type { Grid } from './grid'
import type { Levels } from './levels'

/**
 * Lists the topics from which `initialCounts` lets each class of members take partitions (`Grid` defines class, row and cell).
 * A *candidate* is one such topic for one class. It includes only the rows that a balanced plan can give to the class, which
 * are those of the class's level (see `findLevels`). Rows without a replica in the class's rack are left out, unless the class
 * has no others.
 */
export interface Candidates {
  /** The index of each class's first candidate. A class's candidates are consecutive, and end where the next class's begin. */
  readonly start: Int32Array
  /**
   * `cells` lists the cells (see `Grid`) of all candidates, one candidate after another. `first` says where each candidate
   * begins.
   */
  readonly first: Int32Array
  readonly cells: Int32Array
  /** `topic` is each candidate's topic index. `evenShare` is a member's partition count if that topic is split evenly. */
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
