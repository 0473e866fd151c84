import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from './root'

/** The text of each fenced block of `language` in a Markdown page, whose path is given from the project's root. */
export function codeBlocks(page: string, language: string): string[] {
  const blocks = readFileSync(join(root, page), 'utf8').matchAll(/^```(\w*)\n(.*?)^```$/gms)
  return [...blocks].flatMap(([, kind, text]) => (kind === language ? text! : []))
}

const [importLine = '', optionLine = ''] = codeBlocks('README.md', 'diff')[0]!.match(/(?<=^\+).+/gm) ?? []

/** The two lines that the README's first diff adds to a service. */
export const readmeDiff = { importLine, optionLine: optionLine.trim() }
