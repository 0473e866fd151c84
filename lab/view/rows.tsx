/** Draws an assignment. Each consumer has a row, and each of its partitions is a small box there, called a chip. */

import type { ComponentChildren } from 'preact'
import { partitionsOf, type Topic } from '../model/scenario'
import type { Owners } from '../model/simulate'

interface Row {
  /** The consumer's id. Undefined for the extra row that shows unassigned partitions. */
  readonly id?: string
  readonly name: ComponentChildren
  /** The text at the end of the row: the consumer's partition count, or a word such as `idle`. */
  readonly summary: string | number
  /** The names of the consumer's partitions, such as `orders-3`, and of those that it cannot consume yet. */
  readonly owned: ReadonlySet<string>
  readonly coming: ReadonlySet<string>
}

interface RowsProps {
  /** Tells apart the chips of several boards, for the animation in draw.ts. */
  readonly board: string
  readonly topics: readonly Topic[]
  readonly rows: readonly Row[]
  readonly before: Owners
  /** The planner's explanations, each of which starts with the name of a partition. */
  readonly reasons?: readonly string[]
  /** What a chip's tooltip calls the consumer with this id. By default the id itself. */
  readonly nameOf?: (id: string) => string
}

export function Rows({ board, topics, rows, before, reasons, nameOf = id => id }: RowsProps) {
  const owners = new Map(rows.flatMap(({ id, owned }) => [...owned].map(name => [name, id])))
  const placed = new Set(rows.flatMap(({ owned, coming }) => [...owned, ...coming]))
  const all = topics.map(topic => partitionsOf([topic]))
  const owned = new Set(all.flat().flatMap(({ name }) => (placed.has(name) ? [] : name)))
  const unassigned: Row = { name: <em class="faint">unassigned</em>, summary: owned.size, owned, coming: new Set() }

  function statusOf(name: string, { id, coming }: Row) {
    const [from, owner] = [before.get(name), owners.get(name)]
    const who = (id: string | undefined) => (id === undefined ? 'nobody' : nameOf(id))
    if (coming.has(name)) return ['coming', `${name}: comes from ${who(owner ?? from)}`]
    if (id === undefined) return ['kept', `${name}: unassigned`]
    if (from === owner) return ['kept', `${name}: stays`]
    return ['moved', reasons?.find(line => line.startsWith(`${name}: `)) ?? `${name}: ${who(from)} → ${who(id)}`]
  }

  const chipsOf = (row: Row, t: number) =>
    all[t]!.flatMap(({ name, partition }) => {
      if (!row.owned.has(name) && !row.coming.has(name)) return []
      const [status, title] = statusOf(name, row)
      return (
        <span key={name} class={`chip ${status}`} data-key={`${board} ${name}`} role="img" title={title}>
          <span>{letterOf(t, topics)}</span>
          {partition}
        </span>
      )
    })

  return (
    <div class="rows">
      {(owned.size > 0 ? [...rows, unassigned] : rows).map(row => (
        <div key={row.id} class="row" data-member={row.id} data-summary={row.summary}>
          <span class="name">{row.name}</span>
          <small class="count">{row.summary}</small>
          <span class="chips">
            {topics.map(({ topic }, t) => (
              <span key={topic} style={hueOf(t)}>
                {chipsOf(row, t)}
              </span>
            ))}
          </span>
        </div>
      ))}
    </div>
  )
}

/** Explains the three looks of a chip. `children` is a further hint. */
export const Legend = ({ children }: { children: string }) => (
  <p class="legend line faint" style={hueOf(0)}>
    {Object.entries({ moved: 'just moved', coming: 'on its way', kept: 'stayed' }).map(([status, meaning]) => (
      <span key={status}>
        <span class="swatch" data-status={status} /> {meaning}
      </span>
    ))}
    <span>{children}</span>
  </p>
)

const hues = [250, 155, 55, 320, 195, 105, 285, 20]
export const hueOf = (topicIndex: number): string => `--hue:${hues[topicIndex % hues.length]}`

/** The letter in a topic's partition labels: A3 is partition 3 of the first topic. Empty with only one topic. */
const letterOf = (index: number, topics: readonly Topic[]) =>
  topics.length > 1 ? String.fromCharCode(65 + (index % 26)) : ''

export const topicLabel = (index: number, topics: readonly Topic[]): string =>
  `${letterOf(index, topics)} ${topics[index]!.topic} × ${topics[index]!.partitions}`
