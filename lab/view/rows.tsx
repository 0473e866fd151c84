/** Draws an assignment. Each consumer has a row, and each of its partitions is a small button in that row, called a chip. */

import type { ComponentChildren } from 'preact'
import type { Topic } from '../../src/tools/scenario/scenario'
import { moveFocus, moveTabStop } from './focus'

export interface Chip {
  readonly key: string
  readonly topic: string
  readonly partition: number
  /** `waiting`: the partition is drawn in the row of its future owner, but its previous owner has not revoked it yet. */
  readonly status: 'kept' | 'moved' | 'waiting'
  readonly description: string
  readonly isSelected?: boolean
  readonly onClick?: () => void
}

interface Row {
  /** The consumer's id. Undefined for the extra row that shows unassigned partitions. */
  readonly id?: string
  readonly name: ComponentChildren
  /** The text at the end of the row: the consumer's partition count, or a word such as `idle` or `down`. */
  readonly summary: string | number
  readonly chips: readonly Chip[]
}

export function Rows({ topics, rows, unassigned }: { topics: readonly Topic[]; rows: Row[]; unassigned: Chip[] }) {
  const lastRow: Row = { name: <em class="faint">unassigned</em>, summary: unassigned.length, chips: unassigned }
  return (
    // biome-ignore lint/a11y/noStaticElementInteractions: arrow keys move between the buttons inside
    <div class="rows" onKeyDown={moveFocus} onFocusIn={moveTabStop}>
      {(unassigned.length > 0 ? [...rows, lastRow] : rows).map(({ id, name, summary, chips }) => (
        <div key={id} class="row" data-member={id} data-summary={summary}>
          <span class="name">{name}</span>
          <small class="count">{summary}</small>
          <span class="chips">
            {topics.map(({ topic }, t) => (
              <span key={topic} style={hueOf(t)}>
                {chips.filter(chip => chip.topic === topic).map(chip => chipButton(chip, letterOf(t, topics)))}
              </span>
            ))}
          </span>
        </div>
      ))}
    </div>
  )
}

const chipButton = ({ key, topic, partition, status, description, isSelected, onClick }: Chip, letter: string) => (
  <button
    key={key}
    type="button"
    class={`chip ${status}`}
    data-key={key}
    tabIndex={-1}
    aria-pressed={isSelected}
    aria-label={`${topic} ${partition}, ${description}`}
    title={`${topic}-${partition}: ${description}`}
    onClick={onClick}
  >
    <span>{letter}</span>
    {partition}
  </button>
)

const hues = [250, 155, 55, 320, 195, 105, 285, 20]
export const hueOf = (topicIndex: number): string => `--hue:${hues[topicIndex % hues.length]}`

/** The letter in the labels of a topic's partitions: A3 is partition 3 of the first topic. Empty if there is only one topic. */
const letterOf = (index: number, topics: readonly Topic[]) =>
  topics.length > 1 ? String.fromCharCode(65 + (index % 26)) : ''

export const topicLabel = (index: number, topics: readonly Topic[]): string =>
  `${letterOf(index, topics)} ${topics[index]!.topic} × ${topics[index]!.partitions}`
