// Turns the text of an example into the CommonJS that a simulated process runs.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { transformSync } from 'esbuild'
import { root } from '../../../support/root'

export const read = (file: string) => readFileSync(join(root, file), 'utf8')

/** JavaScript or TypeScript, with `require` or `import`, as CommonJS in ASCII. */
export const toCommonJS = (text: string) => transformSync(text, { loader: 'ts', format: 'cjs' }).code

export const compiled = (file: string) => toCommonJS(read(file))

export function changed(code: string, from: string | RegExp, to: string): string {
  const result = code.replace(from, to)
  if (result === code) throw new Error(`the example has no ${from}`)
  return result
}

type Span = { start: number; end: number }

function* awaitedIn(node: unknown): Iterable<Span> {
  if (typeof node !== 'object' || node === null) return
  const { type, argument } = node as { type?: string; argument: { span: Span } }
  if (type === 'AwaitExpression') yield argument.span
  for (const child of Object.values(node)) yield* awaitedIn(child)
}

/** Replaces each `await x` by `await atAwait(place, x)`. A place is the text of `x`, with a number to tell it apart. */
export function withAwaitHooks(code: string, file: string): { code: string; places: string[] } {
  const { parseSync }: typeof import('@swc/core') = require('@swc/core')
  // The parser's positions do not start at 0, and leave out what precedes the first statement.
  const program = parseSync(`;${code}`)
  const origin = program.span.start + 1
  const spans = [...awaitedIn(program)].map(({ start, end }) => [start - origin, end - origin] as const)
  const places = spans.map(([start, end], index) => `${code.slice(start, end).split('\n')[0]} (${index} in ${file})`)
  const insertions = spans.flatMap(([start, end], index) => [
    { at: start, text: `atAwait(${JSON.stringify(places[index])}, ` },
    { at: end, text: ')' },
  ])
  for (const { at, text } of insertions.sort((a, b) => b.at - a.at)) code = code.slice(0, at) + text + code.slice(at)
  return { code, places }
}
