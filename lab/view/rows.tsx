/** Draws an assignment. Each consumer has a row, and each of its partitions is a small box there, called a chip. */

import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'
import { groupBy } from '../../src/support/lists'
import type { Owners } from '../../src/tools/scenario/play'
import { partitionsOf, type Topic } from '../../src/tools/scenario/scenario'
import type { Loads } from '../model/loads'
import { heirs } from './focus'
import { moveFocus, Reason } from './reason'

interface Row {
  /** The consumer's id. Undefined for the extra row that shows unassigned partitions. */
  readonly id?: string
  readonly name: ComponentChildren
  /** The text at the end of the row: the consumer's partition count, or a word such as `idle`. */
  readonly summary: string | number
  /** A sentence below the partitions. */
  readonly remark?: string | undefined
  /** The names of the consumer's partitions, such as `orders-3`, and of those that it cannot consume yet. */
  readonly owned: ReadonlySet<string>
  readonly coming: ReadonlySet<string>
}

interface RowsProps {
  /** Tells apart the chips of several boards, for the animation in draw.ts. */
  readonly board: string
  readonly topics: readonly Topic[]
  readonly rows: readonly Row[]
  /** A partition is drawn as moved if its owner is another than here. */
  readonly before: Owners
  /** The explanations by partition, each of which starts with the partition's name. */
  readonly reasons: ReadonlyMap<string, string>
  /** Undefined if the group has no weights. */
  readonly loads: Loads | undefined
  /** What an explanation calls the consumer with this id. By default the id itself. */
  readonly nameOf?: (id: string) => string
}

export function Rows({ board, topics, rows, before, reasons, loads, nameOf = id => id }: RowsProps) {
  const owners = new Map(rows.flatMap(({ id, owned }) => [...owned].map(name => [name, id])))
  const placed = new Set(rows.flatMap(({ owned, coming }) => [...owned, ...coming]))
  const all = topics.flatMap((topic, t) => partitionsOf([topic]).map(each => ({ ...each, t })))
  const byName = new Map(all.map(each => [each.name, each]))
  const owned = new Set(all.flatMap(({ name }) => (placed.has(name) ? [] : name)))
  const unassigned: Row = { name: <em class="faint">unassigned</em>, summary: owned.size, owned, coming: new Set() }

  const shown = owned.size > 0 ? [...rows, unassigned] : rows
  const [picked, pick] = useState<string>()

  function statusOf(name: string, { id, coming }: Row): [status: string, text: string] {
    const reason = reasons.get(name)
    if (id === undefined) return ['kept', reason ?? `${name}: unassigned`]
    const owner = owners.get(name)
    const move = `${name}: ${owner === undefined ? '' : `${nameOf(owner)} `}→ ${nameOf(id)}`
    if (coming.has(name)) return ['coming', `${reason ?? move} (on its way)`]
    const stays = `${name}: stays with ${nameOf(id)}${loads ? `, ${loads.weightText(name)}` : ''}`
    return [before.get(name) === owner ? 'kept' : 'moved', reason ?? stays]
  }

  // A partition can have two chips: one with its owner, and one with the member that is warming up for it.
  const chips = shown.flatMap(row =>
    [...new Set([...row.owned, ...row.coming])]
      .flatMap(name => byName.get(name) ?? [])
      .sort((a, b) => a.t - b.t || a.partition - b.partition)
      .map(({ name, partition, t }) => {
        const [status, text] = statusOf(name, row)
        return { id: `${row.id} ${name}`, row, t, name, partition, status, text }
      }),
  )
  const current = chips.find(({ id }) => id === picked)
  // A chip that is removed gets no blur event.
  useLayoutEffect(() => void (current || pick(undefined)), [current?.id])
  // Tab stops at one chip of a board, because there can be hundreds. Arrow keys reach the others.
  const entry = current ?? chips.find(({ status }) => status !== 'kept') ?? chips[0]
  const byRow = groupBy(chips, ({ row }) => row)

  const drawChips = (some: typeof chips) =>
    some.map(({ id, name, t, partition, status, text }) => (
      <button
        key={name}
        type="button"
        class={`chip ${status} ${id === picked ? 'picked' : ''}`}
        data-key={`${board} ${name}`}
        {...heirs(`${board} ${name}`)}
        title={text}
        aria-label={text}
        tabIndex={id === entry?.id ? 0 : -1}
        onFocus={() => pick(id)}
        onBlur={() => pick(undefined)}
        onClick={({ currentTarget }) => {
          // Safari does not focus a button on a click.
          currentTarget.focus()
          pick(id)
        }}
        onKeyDown={event => (event.key === 'Escape' ? pick(undefined) : moveFocus(event))}
      >
        <span>{letterOf(t, topics)}</span>
        {partition}
      </button>
    ))

  return (
    <div class="rows">
      {shown.map(row => (
        <div key={row.id} class="row" data-member={row.id} data-summary={row.summary}>
          <span class="name">{row.name}</span>
          <small class="count">
            {row.summary}
            {loads && row.id !== undefined && row.owned.size > 0 && <b> · {loads.loadText(row.id)}</b>}
          </small>
          <span class="chips">
            {[...groupBy(byRow.get(row) ?? [], ({ t }) => t)].map(([t, ofTopic]) => (
              <span key={topics[t]!.topic} style={hueOf(t)}>
                {drawChips(ofTopic)}
              </span>
            ))}
          </span>
          {row.remark && <p class="remark faint">{row.remark}</p>}
        </div>
      ))}
      {current && <Reason key={current.id} text={current.text} />}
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
