/** Checks the links in the documentation. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from '@jest/globals'

const root = join(__dirname, '..')
const pages = ['README.md', 'CONTRIBUTING.md', 'examples/README.md', 'bench/README.md']
for (const file of readdirSync(join(root, 'docs'))) if (file.endsWith('.md')) pages.push(`docs/${file}`)
const read = (page: string) => readFileSync(join(root, page), 'utf8')

test('every link leads to a file of the project', () => {
  const broken = pages.flatMap(page =>
    [...read(page).matchAll(/\]\((?!https?:|#)([^)#\s]+)/g)]
      .map(([, target]) => target!)
      .map(target => join(root, dirname(page), target))
      .filter(target => !existsSync(target))
      .map(target => `${page}: ${target}`),
  )
  expect(broken).toEqual([])
})
