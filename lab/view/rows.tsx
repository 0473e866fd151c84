/** Draws an assignment. Each consumer has a row, and each of its partitions is a small box there, called a chip. */

import type { ComponentChildren } from 'preact'
import type { Topic } from '../model/scenario'

export interface Chip {
  /** Such as `orders-3`. */
  readonly name: string
  readonly topic: string
  readonly partition: number
  /** `coming`: the partition is drawn in the row of its next owner, which cannot consume it yet. */
  readonly status: 'kept' | 'moved' | 'coming'
  readonly description: string
}

interface Row {
  /** The consumer's id. Undefined for the extra row that shows unassigned partitions. */
  readonly id?: string
  readonly name: ComponentChildren
  /** The text at the end of the row: the consumer's partition count, or a word such as `idle`. */
  readonly summary: string | number
  readonly chips: readonly Chip[]
}

interface RowsProps {
  /** Tells apart the chips of several boards, for the animation in draw.ts. */
  readonly board: string
  readonly topics: readonly Topic[]
  readonly rows: readonly Row[]
  readonly unassigned: readonly Chip[]
}

export function Rows({ board, topics, rows, unassigned }: RowsProps) {
  const lastRow: Row = { name: <em class="faint">unassigned</em>, summary: unassigned.length, chips: unassigned }
  return (
    <div class="rows">
      {(unassigned.length > 0 ? [...rows, lastRow] : rows).map(({ id, name, summary, chips }) => (
        <div key={id} class="row" data-member={id} data-summary={summary}>
          <span class="name">{name}</span>
          <small class="count">{summary}</small>
          <span class="chips">
            {topics.map(({ topic }, t) => (
              <span key={topic} style={hueOf(t)}>
                {chips.filter(chip => chip.topic === topic).map(chip => drawChip(chip, letterOf(t, topics), board))}
              </span>
            ))}
          </span>
        </div>
      ))}
    </div>
  )
}

const drawChip = ({ name, partition, status, description }: Chip, letter: string, board: string) => (
  <span key={name} class={`chip ${status}`} data-key={`${board} ${name}`} role="img" title={`${name}: ${description}`}>
    <span>{letter}</span>
    {partition}
  </span>
)

const hues = [250, 155, 55, 320, 195, 105, 285, 20]
export const hueOf = (topicIndex: number): string => `--hue:${hues[topicIndex % hues.length]}`

/** The letter in the labels of a topic's partitions: A3 is partition 3 of the first topic. Empty if there is only one topic. */
const letterOf = (index: number, topics: readonly Topic[]) =>
  topics.length > 1 ? String.fromCharCode(65 + (index % 26)) : ''

export const topicLabel = (index: number, topics: readonly Topic[]): string =>
  `${letterOf(index, topics)} ${topics[index]!.topic} × ${topics[index]!.partitions}`
