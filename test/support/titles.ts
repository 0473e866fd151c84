/** How a test's title names tools: those that the test needs, and in jest's report those that it has lacked. */
import type { Tool } from './tools'

const toolsIn = (title: string, pattern: RegExp) => (pattern.exec(title)?.[1]?.split(' and ') ?? []) as Tool[]

/** Reads the end of a title such as "… (needs Java and OpenSSL)". */
export const neededToolsIn = (title: string) => toolsIn(title, /\(needs ([\w ]+)\)$/)

export const withMissingTools = (title: string, tools: Tool[]) => `${title} [lacks ${tools.join(' and ')}]`
export const missingToolsIn = (title: string) => toolsIn(title, /\[lacks ([\w ]+)\]$/)
