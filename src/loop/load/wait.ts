import { now } from '../../support/timing'

export const maxNotes = 32
/** Among notes younger than this, none is worth more for its youth. */
const youngMs = 60_000

/** The log has had the offsets before `end` since the time `at`, by `now()`. */
interface Note {
  readonly end: bigint
  readonly at: number
}

/**
 * One partition's wait: how long its oldest unhandled record has been known to exist. It comes from notes of the log's
 * length, and not from timestamps, which producers may set as they like, and which only a fetched record would tell.
 */
export class Wait {
  /** Unlike the end that `Lag` has, it includes the records behind an open transaction. It is -1 while unknown. */
  highWatermark = -1n
  /** The oldest first. Both `end` and `at` rise. */
  private notes: Note[] = []

  constructor(private readonly cursor: { readonly position: bigint | null }) {}

  /** Null if no unhandled record has been noted, or if the position is unknown. */
  get ms(): number | null {
    const position = this.notes.length > 0 ? this.cursor.position : null
    if (position === null || position < 0n) return null
    for (const { end, at } of this.notes) if (end > position) return now() - at
    return null
  }

  highWatermarkSeen(highWatermark: bigint): void {
    this.highWatermark = highWatermark
  }

  /** Called with an end of the log that may be below its high watermark. */
  endSeen(end: bigint): void {
    if (end > this.highWatermark) this.highWatermark = end
  }

  /** Called when the log has been cut off before the position, so that other records have the noted offsets. */
  logReplaced(): void {
    this.highWatermark = -1n
    this.notes = []
  }

  /** Called every few seconds. Notes the log's length, and forgets the notes whose records are handled or gone. */
  note(): void {
    const { highWatermark } = this
    const { position } = this.cursor
    if (position === null || position < 0n) return
    if (this.notes.length > 0) this.notes = this.notes.filter(({ end }) => end > position && end <= highWatermark)
    if (highWatermark > (this.notes.at(-1)?.end ?? position)) this.notes.push({ end: highWatermark, at: now() })
    if (this.notes.length > maxNotes) this.notes.splice(leastNeeded(this.notes), 1)
  }
}

/**
 * The index of the note whose neighbours are closest to each other, for its age. Without a note, its records count from
 * the next one, so a wait only gets too short, and by about the same share at any length.
 */
function leastNeeded(notes: readonly Note[]): number {
  const time = now()
  const lossOf = (i: number) => (notes[i + 1]!.at - notes[i - 1]!.at) / (time - notes[i]!.at + youngMs)
  let least = 1
  for (let i = 2; i < notes.length - 1; i++) if (lossOf(i) < lossOf(least)) least = i
  return least
}
