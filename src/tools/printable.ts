/**
 * Escapes control characters, direction overrides and lone surrogates. Names from a group are untrusted and could
 * otherwise move the terminal's cursor or imitate another name.
 */
export function printable(name: string): string {
  return name.replace(unprintable, character => `\\u{${character.codePointAt(0)!.toString(16)}}`)
}

/** Formats JSON, escaping the same characters as `printable`. */
export function printableJson(value: unknown): string {
  const escaped = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`
  // Keep line feeds: JSON.stringify has escaped those inside strings, so the remaining ones only lay out the JSON.
  return JSON.stringify(value, null, 2).replace(unprintable, text =>
    text === '\n' ? text : text.split('').map(escaped).join(''),
  )
}

const unprintable = /[\p{Cc}\p{Cf}\p{Cs}\p{Co}\p{Cn}\p{Zl}\p{Zp}]/gu
