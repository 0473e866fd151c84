import { counted, ranges } from '../../report/topics'
import type { ComparedStep, Comparison } from './comparison'

type Rows = readonly (readonly string[])[]

export const renderers = {
  text: (comparison: Comparison) => render(comparison, textTable, title => title),
  markdown: (comparison: Comparison) => render(comparison, markdownTable, title => `### ${escapeMarkdown(title)}`),
  json: (comparison: Comparison) => `${JSON.stringify(comparison, null, 2)}\n`,
}

function render(
  { steps, totals, note }: Comparison,
  table: (rows: Rows) => string,
  heading: (title: string) => string,
): string {
  const parts = steps.flatMap(step => [heading(titleOf(step)), table(costRows(step)), table(assignmentRows(step))])
  if (steps.length > 1) {
    parts.push(heading('Total'), table(rowsOf(['strategy', 'moved', 'minimum', 'stopped'], totals)))
  }
  return `${[...parts, wrapped(note)].join('\n\n')}\n`
}

const wrapped = (text: string): string => text.replace(/(.{1,118})( |$)/g, '$1\n').trimEnd()

function titleOf({ step, what, consumers, partitions }: ComparedStep): string {
  const size = `${counted(consumers, 'consumer')}, ${counted(partitions, 'partition')}`
  return `${step === 0 ? 'Start' : `Step ${step}`}: ${what === '' ? '' : `${what}; `}${size}`
}

function rowsOf<Column extends string>(columns: Column[], records: readonly Record<Column, unknown>[]): Rows {
  return [columns, ...records.map(record => columns.map(column => String(record[column])))]
}

function costRows({ results }: ComparedStep): Rows {
  const records = results.map(result => ({ ...result, shares: formatCounts(result.counts), idle: result.idle.length }))
  return rowsOf(['strategy', 'shares', 'idle', 'moved', 'minimum', 'stopped'], records)
}

function assignmentRows({ results }: ComparedStep): Rows {
  const ids = Object.keys(results[0]!.assignment)
  const rows = ids.map(id => [id, ...results.map(({ assignment }) => formatAssignment(assignment[id]!))])
  return [['consumer', ...results.map(({ strategy }) => strategy)], ...rows]
}

/** Formats partition counts as `3/3/2`. Above eight consumers, equal counts are grouped: `3×40` is 40 consumers with 3 each. */
function formatCounts(counts: readonly number[]): string {
  if (counts.length <= 8) return counts.join('/') || '–'
  return [...new Set(counts)].map(count => `${count}×${counts.filter(other => other === count).length}`).join(' ')
}

function formatAssignment(share: Record<string, readonly number[]>): string {
  const lists = Object.entries(share).map(([topic, partitions]) => `${topic} ${ranges(partitions)}`)
  return lists.join(' ') || '–'
}

function textTable(rows: Rows): string {
  const widths = rows[0]!.map((_, c) => Math.max(...rows.map(row => row[c]!.length)))
  return rows.map(row => `  ${row.map((cell, c) => cell.padEnd(widths[c]!)).join('  ')}`.trimEnd()).join('\n')
}

function markdownTable([head, ...rows]: Rows): string {
  const line = (cells: readonly string[]) => `| ${cells.map(escapeMarkdown).join(' | ')} |`
  return [line(head!), line(head!.map(() => '---')), ...rows.map(line)].join('\n')
}

/** Escapes Markdown syntax and replaces line breaks, so that a consumer or topic name cannot break a table or heading. */
const escapeMarkdown = (text: string): string => text.replace(/[\\|*_<>`[\]]/g, '\\$&').replace(/\r?\n/g, ' ')
