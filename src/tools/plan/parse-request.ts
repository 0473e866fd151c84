/** Turns the bytes of a request into a JSON value, unless that would exhaust the memory or lose a field. */
import { fieldError, invalid } from '../fields'
import { type Input, mebibyte, saveAsUtf8, tooLong } from '../input'

export const maxRequestBytes = 128 * mebibyte
/** A valid request is 6 levels deep. */
export const maxDepth = 32
/** Each takes dozens of bytes once it is parsed. 1,000 members that own partitions of 1,000 topics need 2 million. */
export const maxParts = 5_000_000

const refused = (problem: string) => fieldError('request', problem)

/** @throws StickyAssignorError with code STICKY_ERR_INVALID_REQUEST, for the field `request`. */
export function parseRequest(input: Input): unknown {
  if (input === tooLong) throw refused(`it is larger than the limit of ${maxRequestBytes / mebibyte} MiB`)
  const repeated = checkStructure(input)
  const value = parse(decode(input))
  if (repeated) throw invalid('request', 'each field at most once in an object', JSON.parse(repeated))
  return value
}

function decode(bytes: Buffer): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes)
  } catch {
    throw refused(`it is not UTF-8 text; ${saveAsUtf8}`)
  }
}

function parse(text: string): unknown {
  if (!text.trim()) throw refused('expected JSON, but the input is empty')
  try {
    return JSON.parse(text)
  } catch (error) {
    // The message of JSON.parse can quote the input, which may be the wrong file, with secrets in it.
    const [, where, position] = /(in|after) JSON at position (\d+)/.exec((error as Error).message) ?? []
    const place = position ? ` (syntax error at ${lineAndColumn(text, Number(position))})` : ''
    if (where === 'after') throw refused(`expected one JSON value${place}; plan --jsonl reads one per line`)
    throw refused(`expected JSON in UTF-8, with straight double quotes and no comments or trailing commas${place}`)
  }
}

function lineAndColumn(text: string, position: number): string {
  let [line, start] = [1, 0]
  for (let end = text.indexOf('\n'); end >= 0 && end < position; end = text.indexOf('\n', start)) {
    line++
    start = end + 1
  }
  return `line ${line}, column ${position - start + 1}`
}

const [quote, backslash, colon, openList, closeList, openObject, closeObject] = Buffer.from('"\\:[]{}')

/**
 * Throws if the JSON is past `maxDepth` or `maxParts`. Returns the first name, in its quotes, that an object has twice:
 * JSON.parse would silently drop the earlier field.
 */
function checkStructure(bytes: Buffer): string | undefined {
  /** For each list or object that is open, the names of its fields so far. */
  const open: (Set<string> | undefined)[] = []
  let [parts, stringStart, stringEnd] = [0, 0, 0]
  let repeated: string | undefined
  for (let i = 0; i < bytes.length; i++) {
    const byte = bytes[i]
    if (byte === quote) {
      for (stringStart = i++; i < bytes.length && bytes[i] !== quote; i++) if (bytes[i] === backslash) i++
      stringEnd = i + 1
    } else if (byte === closeList || byte === closeObject) open.pop()
    else if (byte === openList || byte === openObject) {
      parts++
      open.push(byte === openObject ? new Set() : undefined)
      if (open.length > maxDepth) throw refused(`it is nested deeper than the limit of ${maxDepth} levels`)
    } else if (byte === colon) {
      parts++
      const name = bytes.toString('utf8', stringStart, stringEnd)
      stringStart = stringEnd
      if (open.at(-1)?.has(name)) repeated ??= name
      open.at(-1)?.add(name)
    }
    if (parts > maxParts) throw refused(`it has more lists, objects and fields than the limit of ${maxParts}`)
  }
  return repeated
}
