/**
 * Checks the example in docs/assignment.md against the planner. The page's rule itself is checked on random groups, in
 * src/planner/properties.test.ts.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { plan } from '../src/planner'
import { group, nextRequest } from '../src/planner/testing/notation'
import type { PartitionList, Strategy } from '../src/planner/types'
import { planFromJson } from '../src/tools/testing/plan-from-json'

const page = readFileSync(join(__dirname, '../docs/assignment.md'), 'utf8')

/** Returns the rows of the page's table that has a column named `column`. Each row maps column names to cells. */
function table(column: string): Record<string, string>[] {
  const cellsOf = (line: string) => line.slice(2, -2).split(' | ')
  const lines = page.split('\n\n').find(block => block.split('\n')[0]!.includes(`| ${column} |`))!
  const [names = [], , ...rows] = lines.split('\n').map(cellsOf)
  return rows.map(cells => Object.fromEntries(names.map((name, i) => [name, cells[i]!])))
}

const idsIn = (cell = '') => (cell === 'none' ? [] : cell.split(', ').map(Number))
const idsOf = (lists: readonly PartitionList[]) => lists.flatMap(({ partitions }) => partitions)
const cellOf = (ids: readonly number[]) => ids.join(', ') || 'none'

const owned = new Map(table('Owns').map(row => [row.Member!, idsIn(row.Owns)]))
const members = Object.fromEntries([...owned].map(([id, orders]) => [id, { owned: { orders } }]))
const request = (strategy: Strategy) => group({ orders: 9 }, members, strategy)

const result = plan(request('sticky'))
const assigned = (id: string) => idsOf(result.assignment(id))
const kept = (id: string) => assigned(id).filter(partition => owned.get(id)!.includes(partition))
const gained = (id: string) => assigned(id).filter(partition => !owned.get(id)!.includes(partition))

test('the example has the targets of the planner, and the partitions that members keep and give up', () => {
  const rows = result.memberIds.map(id => ({
    Member: id,
    Owns: cellOf(owned.get(id)!),
    Target: String(assigned(id).length),
    Keeps: cellOf(kept(id)),
    'Gives up': cellOf(idsOf(result.revoked(id))),
  }))
  expect(table('Owns')).toEqual(rows)
})

test('the example gives each free partition to the same member as the planner', () => {
  const free = result.memberIds.flatMap(gained).sort((a, b) => a - b)
  const countBefore = (id: string, next: number) => kept(id).length + gained(id).filter(each => each < next).length
  const rows = free.map(partition => ({
    'Free partition': String(partition),
    'Y has': String(countBefore('Y', partition)),
    'Z has': String(countBefore('Z', partition)),
    'Goes to': result.memberIds.find(id => gained(id).includes(partition)),
  }))
  expect(table('Free partition')).toMatchObject(rows)
})

test('the example has the assignment and the moves of the planner', () => {
  const rows = result.memberIds.map(id => ({
    Member: id,
    Assignment: cellOf(assigned(id)),
    'Moved to this member': cellOf(gained(id)),
  }))
  expect(table('Assignment')).toEqual(rows)
  expect(result.report.moved).toBe(table('Free partition').length)
})

test('the example has the assignments of both cooperative rebalances', () => {
  const cooperative = request('cooperative-sticky')
  const first = plan(cooperative)
  const second = plan(nextRequest(cooperative, first))
  const rows = result.memberIds.map(id => ({
    Member: id,
    Before: cellOf(owned.get(id)!),
    'After the first rebalance': cellOf(idsOf(first.assignment(id))),
    'After the second rebalance': cellOf(idsOf(second.assignment(id))),
  }))
  expect(table('Before')).toEqual(rows)
})

test('the request for the command plan gives the assignment of the example', () => {
  const [, json] = /<<'END'\n(.*?)\nEND/s.exec(page)!
  const expected = table('Assignment').map(row => [row.Member, { orders: idsIn(row.Assignment) }])
  expect(planFromJson(json).assignment).toEqual(Object.fromEntries(expected))
})
