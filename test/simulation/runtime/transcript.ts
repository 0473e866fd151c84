// What brokers and services can see of a run, in order. Two runs are the same if their transcripts are.
import { createHash } from 'node:crypto'

export interface Entry {
  /** The virtual time in ms. */
  at: number
  text: string
  /** The bytes of a request. They are decoded only to show a difference. */
  request?: Buffer
}

export class Transcript {
  constructor(
    private readonly clock: { readonly now: number },
    private readonly entries: Entry[],
  ) {}

  /** Describes the `values` at once, because their owner may change them later. */
  note(what: string, ...values: unknown[]): void {
    const text = [withoutStack(what), ...values.map(value => describe(value))].join(' ')
    this.entries.push({ at: this.clock.now, text })
  }

  noteRequest(text: string, bytes: Buffer): void {
    this.entries.push({ at: this.clock.now, text, request: Buffer.from(bytes) })
  }
}

/** Stack frames name the folder of a build, and its files and lines. */
const withoutStack = (text: string) => text.replace(/\n +at .*/g, '')

/** A value as one line. JSON would lose errors, bigints and `undefined`; `util.inspect` prints stacks, and is slow. */
export function describe(value: unknown, parents: readonly object[] = []): string {
  if (typeof value === 'string') return JSON.stringify(withoutStack(value))
  if (typeof value === 'bigint') return `${value}n`
  if (typeof value === 'function') return 'function'
  if (typeof value !== 'object' || value === null) return String(value)
  if (Buffer.isBuffer(value)) return describeBytes(value)
  if (parents.includes(value)) return 'circular'
  const path = [...parents, value]
  if (Symbol.iterator in value)
    return `[${Array.from(value as Iterable<unknown>, each => describe(each, path)).join(', ')}]`
  const fields = Object.entries(fieldsOf(value)).map(([key, each]) => `${key}: ${describe(each, path)}`)
  return `{ ${fields.join(', ')} }`
}

function fieldsOf(value: object): object {
  if (value instanceof Error) return { ...value, name: value.name, message: value.message, cause: value.cause }
  if (value instanceof AbortSignal) return { aborted: value.aborted }
  return value
}

function describeBytes(bytes: Buffer): string {
  if (bytes.length <= 256) return `<${bytes.toString('hex')}>`
  return `<${bytes.length} bytes, SHA-1 ${createHash('sha1').update(bytes).digest('hex')}>`
}
