import { expect, test } from '@jest/globals'
import { plan } from '../planner'
import { oneLine, readClaim } from '../planner/testing/notation'
import { ReportedGroup } from './testing/reported-group'
import { checkSubscription, reportSplitUnit, UnitWarnings } from './units'

const lists = [['t', 'u']]

test('a consumer must subscribe to all topics of a list, or to none', () => {
  for (const topics of [['t', 'u'], ['v']]) expect(() => checkSubscription(lists, topics)).not.toThrow()
  expect(() => checkSubscription(lists, ['t'])).toThrow(
    expect.objectContaining({ field: 'coPartitioned', message: expect.stringContaining('subscribe to u too') }),
  )
})

test.each([
  ['t-0 u-0 v-1', null],
  ['t-2', null],
  ['t-0..1 u-0', 't-1 is assigned without u-1, although coPartitioned lists both topics'],
])('a member that is assigned %s, where u has two partitions, reports: %s', (assigned, expected) => {
  const { reporter, lines } = new ReportedGroup('sticky')
  const cluster = { partitions: (topic: string) => new Array(topic === 'u' ? 2 : 3).fill({}) }
  expect(reportSplitUnit(lists, assigned.split(' ').map(readClaim), { cluster, reporter })).toBe(expected)
  const fields = { event: 'co-partitioning-broken', topic: 't', partition: 1, missing: 'u' }
  expect(lines).toMatchObject(expected ? [{ level: 'error', fields }] : [])
})

/** The warnings of a leader that makes these plans, the first of them with claims from another strategy. */
function warningsFor(groups: string[], coPartitioned: string[][] = [], isTakeOver = true) {
  const { reporter, lines } = new ReportedGroup('sticky')
  const warnings = new UnitWarnings(reporter)
  for (const [i, group] of groups.entries()) {
    const request = { ...oneLine(group), coPartitioned }
    warnings.check(request, plan(request), isTakeOver && i === 0)
  }
  return lines.map(({ fields }) => `${fields.event} ${fields.counts ?? fields.topics}`)
}

test('a leader warns once when it separates topics that were together before it took over', () => {
  const together = 't=3 u=3 | A: *: t-0 u-0 | B: *: t-1 u-1 | C: *: t-2 u-2'
  const shrunk = 't=3 u=3 | A: *: t-0 u-0 | B: *: t-1 u-1'
  expect(warningsFor([together])).toEqual([])
  expect(warningsFor([together, shrunk, shrunk])).toEqual(['topics-separated t, u'])
  expect(warningsFor([together, shrunk], lists)).toEqual([])
  expect(warningsFor([together, shrunk], [], false)).toEqual([])
})

test('each message names the topics concerned', () => {
  expect(() => checkSubscription([['t', 'u', 'v']], ['t'])).toThrow('of [t, u, v]; subscribe to u, v too')
  const { reporter, lines } = new ReportedGroup('sticky')
  const cluster = { partitions: () => new Array(2).fill({}) }
  reportSplitUnit([['v', 'w'], ...lists], [readClaim('t-0')], { cluster, reporter })
  const warnings = new UnitWarnings(reporter)
  const check = (group: string, coPartitioned: string[][] = []) => {
    const request = { ...oneLine(group), coPartitioned }
    warnings.check(request, plan(request), true)
  }
  // The warning comes again only if the counts have been equal in between.
  for (const t of [2, 2, 1, 2]) check(`t=${t} u=1 v=${t} w=1 | A: *:`, [...lists, ['v', 'w']])
  check('t=3 u=3 | A: *: t-0 u-0 | B: *: t-1 u-1')
  const uneven = /counts \(t 2, u 1; v 2, w 1\)/
  const messages = [
    /^t-0 is assigned without u-0.+another client/,
    uneven,
    uneven,
    /numbers of t, u were on one member/,
  ]
  expect(lines.map(({ message }) => message)).toEqual(messages.map(each => expect.stringMatching(each)))
})

test('a topic that was deleted is not separated from the others', () => {
  const together = 't=2 u=2 | A: *: t-0 u-0 | B: *: t-1 u-1'
  expect(warningsFor([together, 't=2 | A: *: t-0 | B: *: t-1'])).toEqual([])
})
