/** Reads files and standard input, and holds no more of them in memory than a stated limit. */
import { createReadStream } from 'node:fs'
import { InputError } from './command'
import { errorName } from './error-names'

export const mebibyte = 2 ** 20

/** Stands for input that is longer than the limit. */
export const tooLong = Symbol('too long')

export type Input = Buffer | typeof tooLong

type Chunks = AsyncIterable<Buffer | string>

/** Ends each message about a file in another encoding. */
export const saveAsUtf8 =
  'save it as UTF-8, not as UTF-16 or ANSI. In Windows PowerShell, use Set-Content -Encoding utf8 instead of >'

/** Yields a file's bytes. If it cannot be read, throws an InputError that begins with `name` and omits the path. */
export async function* chunksOfFile(path: string, name?: string): Chunks {
  try {
    yield* createReadStream(path)
  } catch (error) {
    throw new InputError('STICKY_ERR_FILE', `${name ? `${name}: ` : ''}cannot read the file: ${errorName(error)}`)
  }
}

/**
 * Yields each line if `byLine` is set, and otherwise the whole input. The next line overwrites the bytes of the last.
 * `tooLong` comes as soon as the limit is passed, and the rest of that line is skipped.
 *
 * Only line feeds end a line. node:readline would also split at carriage returns, which JSON allows inside a request.
 */
export async function* readInputs(chunks: Chunks, maxBytes: number, byLine: boolean): AsyncGenerator<Input> {
  // Only the pages that are written to take memory. Joining a list of chunks would need twice as much.
  const buffer = Buffer.allocUnsafeSlow(maxBytes)
  let size = 0
  for await (const chunk of chunks)
    for (let rest = typeof chunk === 'string' ? Buffer.from(chunk) : chunk; ; size = 0) {
      const end = byLine ? rest.indexOf('\n') : -1
      if (size <= maxBytes) {
        rest.copy(buffer, size, 0, end < 0 ? rest.length : end)
        size += end < 0 ? rest.length : end
        if (size > maxBytes) yield tooLong
        else if (end >= 0) yield buffer.subarray(0, size)
      }
      if (size > maxBytes && !byLine) return
      if (end < 0) break
      rest = rest.subarray(end + 1)
    }
  if (size <= maxBytes) yield buffer.subarray(0, size)
}

/** Reads the file of a flag or variable, which is called `name` in an error. */
export async function readInputFile(path: string, name: string, maxBytes: number): Promise<Buffer> {
  for await (const input of readInputs(chunksOfFile(path, name), maxBytes, false)) if (input !== tooLong) return input
  throw new InputError('STICKY_ERR_FILE', `${name}: the file is larger than the limit of ${maxBytes / mebibyte} MiB`)
}
