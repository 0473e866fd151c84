/**
 * Escapes characters that are unsafe to print in a terminal: control characters, Unicode direction overrides, lone
 * surrogates and the like. Any client of a group can choose its ids and topic names, and could otherwise move the
 * terminal's cursor or imitate another name.
 */
export function printable(name: string): string {
  return name.replace(unprintable, character => `\\u{${character.codePointAt(0)!.toString(16)}}`)
}

/**
 * Formats a value as JSON, and writes the characters that are unsafe in a terminal as `\uXXXX`. An `indent` of 0 gives
 * one line.
 */
export function printableJson(value: unknown, indent = 2): string {
  const escaped = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`
  // Keep the line feeds between the fields. JSON.stringify has already escaped those inside strings.
  return JSON.stringify(value, null, indent).replace(unprintable, text =>
    text === '\n' ? text : text.split('').map(escaped).join(''),
  )
}

const unprintable = /[\p{Cc}\p{Cf}\p{Cs}\p{Co}\p{Cn}\p{Zl}\p{Zp}]/gu
