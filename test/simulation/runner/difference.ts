// Finds the first difference between the transcripts of two runs, and puts it into words.
import { decodeRequest } from '../kafka/connection'
import { describe, type Entry } from '../runtime/transcript'

/** How many characters of a long line are shown at its start, and on each side of the difference. */
const shownLength = 100

/** Returns the last common entry, and the next one of each run. Returns null if the runs are the same. */
export function firstDifference(ours: Entry[], theirs: Entry[]): string | null {
  let index = 0
  while (isSame(ours[index], theirs[index])) index++
  if (!ours[index] && !theirs[index]) return null
  const [ourText, theirText] = [textOf(ours[index]), textOf(theirs[index])]
  let column = 0
  if (ourText !== theirText) while (ourText[column] === theirText[column]) column++
  return [
    `  both:  ${lineOf(ours[index - 1], 0)}`,
    `  this:  ${lineOf(ours[index], column)}`,
    `  other: ${lineOf(theirs[index], column)}`,
  ].join('\n')
}

function isSame(a: Entry | undefined, b: Entry | undefined): boolean {
  if (!a || !b || a.at !== b.at || a.text !== b.text) return false
  return a.request && b.request ? a.request.equals(b.request) : a.request === b.request
}

function textOf(entry: Entry | undefined): string {
  if (!entry) return ''
  const { text, request } = entry
  return request ? `${text} ${describeRequest(request)} <${request.toString('hex')}>` : text
}

function describeRequest(bytes: Buffer): string {
  try {
    const { api, request, correlationId } = decodeRequest(bytes)
    return `${api.name} ${describe(request)} with correlation id ${correlationId}`
  } catch {
    return 'a malformed request'
  }
}

function lineOf(entry: Entry | undefined, column: number): string {
  if (!entry) return 'nothing'
  const text = textOf(entry)
  const from = Math.max(shownLength, column - shownLength)
  const to = from + 2 * shownLength
  const rest = `${from > shownLength ? ' … ' : ''}${text.slice(from, to)}${text.length > to ? ' …' : ''}`
  return `at ${entry.at} ms, ${text.slice(0, shownLength)}${rest}`
}
