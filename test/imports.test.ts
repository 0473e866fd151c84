/**
 * Checks the imports in `src/`, including those of types, against the table "Where things are" in
 * docs/maintainers/architecture.md.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from '@jest/globals'
import { root } from './support/root'

const read = (path: string) => readFileSync(join(root, path), 'utf8')
const found = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, match]) => match!)

const section = read('docs/maintainers/architecture.md')
  .split('\n## ')
  .find(text => text.startsWith('Where things are'))!
const cells = found(section, /^\| (`.*)/gm).map(line => line.split('|'))
const placesByRow = cells.map(([places]) => found(places!, /`(.+?)`/g))
const rows = placesByRow.map((places, i) => {
  const above = placesByRow.slice(0, i).flat()
  const cell = cells[i]![2]!
  return { places, above, mayImport: cell.includes('all above') ? above : found(cell, /`(.+?)`/g) }
})

const files = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' }).filter(
  file => file.endsWith('.ts') && !/\.test\.ts$|\/testing\//.test(file),
)

/** The innermost place of the table that has this file. */
const placeOf = (file: string) =>
  placesByRow
    .flat()
    .filter(place => file.startsWith(place))
    .sort((a, b) => b.length - a.length)[0]

const importsOf = (file: string) =>
  found(read(`src/${file}`), /(?:from |import |import\(|require\()'(\.[^']*)'/g)
    .map(path => join(dirname(file), path))
    .flatMap(path => files.filter(each => each === `${path}.ts` || each === join(path, 'index.ts')))

test('every source file has a place in the table, and every place has a file', () => {
  expect(files.filter(file => !placeOf(file))).toEqual([])
  expect(new Set(files.map(placeOf))).toEqual(new Set(placesByRow.flat()))
  expect(importsOf('assignors.ts')).toContain('consumer/consumer.ts')
})

test.each(rows)('$places imports only what the table allows, which is above it', ({ places, above, mayImport }) => {
  expect(above).toEqual(expect.arrayContaining(mayImport))
  const allowed = [...placesByRow[0]!, ...places, ...mayImport]
  const forbidden = files
    .filter(file => places.includes(placeOf(file)!))
    .flatMap(file => importsOf(file).flatMap(used => (allowed.includes(placeOf(used)!) ? [] : `${file} → ${used}`)))
  expect(forbidden).toEqual([])
})
