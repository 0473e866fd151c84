import { inspect } from 'node:util'

/** Something that a differential test has noticed. It fails the test, unless `allowedAs` says why it need not. */
export interface Finding {
  kind: string
  text: string
  allowedAs?: string | undefined
}

export const show = (value: unknown) =>
  inspect(value, { breakLength: Number.POSITIVE_INFINITY, compact: true, depth: 4 })
