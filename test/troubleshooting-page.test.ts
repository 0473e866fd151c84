/** Checks that docs/troubleshooting.md explains every reason that `status()` and the log line `stall` can give. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { root } from './support/root'

const read = (path: string) => readFileSync(join(root, path), 'utf8')

/** The strings of three or more words in a source file, outside its comments. Each `${…}` becomes "…". */
function phrasesOf(path: string): string[] {
  const code = read(path).replace(/\/\*.*?\*\/|\/\/[^\n]*/gs, '')
  return [...code.matchAll(/'([^'\n]*)'|`([^`\n]*)`/g)]
    .map(([, quoted, template = '']) => quoted ?? template.replace(/\$\{.*?\}/g, '…'))
    .filter(text => (text.match(/[a-z]+/gi) ?? []).length >= 3 && text.includes(' '))
}

const page = read('docs/troubleshooting.md')
/** The page writes a duration as "… s". In the source, the unit is a part of the placeholder. */
const withoutUnits = (text: string) => text.replaceAll('… s', '…')

test('the table for a stalled partition has every reason of obstacles.ts, and no other', () => {
  const table = page.split('### One partition is stalled\n')[1]!.split('\n#')[0]!
  const listed = (table.match(/^\| `.+?` \|/gm) ?? []).flatMap(cell => cell.slice(3, -3).split('`, `'))
  expect(listed.sort()).toEqual(phrasesOf('src/loop/records/handling/obstacles.ts').sort())
})

test.each(['loop/health/stalls.ts', 'loop/health/health.ts', 'report/status.ts'])(
  'the page has every reason of %s',
  file => {
    const reasons = phrasesOf(`src/${file}`).filter(phrase => !phrase.includes('This reason is logged once'))
    expect(reasons).not.toEqual([])
    // A leading placeholder stands for a name, for which the page may give an example.
    const missing = reasons.filter(reason => !withoutUnits(page).includes(withoutUnits(reason).replace(/^… /, '')))
    expect(missing).toEqual([])
  },
)
