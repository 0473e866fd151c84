/** Checks the links in the documentation, and the log line in the README. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from '@jest/globals'
import { handOverLine } from '../src/report/log-lines'
import { now } from '../src/timing'

const root = join(__dirname, '..')
const pages = ['.', 'docs', 'examples', 'bench', 'test/simulation'].flatMap(folder =>
  readdirSync(join(root, folder)).flatMap(file => (file.endsWith('.md') ? join(root, folder, file) : [])),
)
const read = (page: string) => readFileSync(page, 'utf8')

/** The anchors that GitHub gives the headings of a page. */
const anchorsOf = (page: string) =>
  [...read(page).matchAll(/^#+ (.+)/gm)].map(([, heading]) =>
    heading!
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  )

test('every link leads to a file of the project, and to a heading that it has', () => {
  const broken = pages.flatMap(page =>
    [...read(page).matchAll(/\]\((?!https?:)([^)#]*)(?:#([^)]+))?\)/g)].flatMap(([link, path, anchor]) => {
      const target = path ? join(dirname(page), path) : page
      return existsSync(target) && (!anchor || anchorsOf(target).includes(anchor)) ? [] : `${page}: ${link}`
    }),
  )
  expect(broken).toEqual([])
})

test('the README shows the line that a hand-over logs', () => {
  const at = now()
  const arrived = Array(9).fill({ from: 'orders-5f6c8-q9w4z', announcedAt: at, readyAt: at, revokedAt: at })
  const { message } = handOverLine({ memberId: 'orders-7d4b9-x2k8p', generation: 1 }, arrived)
  const withoutTimes = (text: string) => text.replace(/\d+\.\d s/g, '…')
  expect(withoutTimes(read(join(root, 'README.md')))).toContain(`[StickyAssignor] ${withoutTimes(message)}\n`)
})
