import type { Grid } from './grid'
import type { Levels } from './levels'

/**
 * Lists, for each class (see `Grid`), the candidates that its members take partitions from. A *candidate* is the part of a
 * topic whose rows have the same level as the class (see `findLevels`). Rows without a replica in the class's rack are
 * included only if the class has no other rows of that level.
 */
export interface Candidates {
  /** Class c has the candidates start[c] .. start[c + 1] - 1. */
  readonly start: Int32Array
  /** Candidate i consists of cells[first[i]] .. cells[first[i + 1] - 1]. */
  readonly first: Int32Array
  readonly cells: Int32Array
  /** Each candidate's topic, and how many of that topic's partitions a subscriber would get in an even split. */
  readonly topic: Int32Array
  readonly evenShare: Int32Array
  /** For each class, 1 if none of its candidates has a replica in the rack of its members. */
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
