import { expect, test } from '@jest/globals'
import { ReportedGroup } from '../loop/group/testing/reported-group'
import { oneLine, readClaim } from '../planner/testing/notation'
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

test.each([
  ['t=3 u=3 v=2', [], ['t, u']],
  ['t=1 u=2 v=1 w=2', [], ['t, v, u, w']],
  ['t=3 u=2', [], []],
  ['t=3 u=3', lists, []],
  ['t=3 u=3 v=3', lists, ['t, u, v']],
  ['t=3 u=3 v=3 w=3', [...lists, ['v', 'w']], ['t, u, v, w']],
])(
  'when a group with the topics %s and coPartitioned %j becomes sticky, its leader warns once of %j',
  (topics, coPartitioned, named) => {
    const { reporter, lines } = new ReportedGroup('sticky')
    const warnings = new UnitWarnings(reporter)
    for (let i = 0; i < 2; i++) warnings.check({ ...oneLine(`${topics} | A: *:`), coPartitioned }, 'range')
    expect(lines.map(({ fields }) => [fields.event, fields.topics])).toEqual(
      named.map(each => ['topics-separated', each]),
    )
  },
)

test.each([
  ['t=3 u=3 v=3', lists, 'the coPartitioned list of t, v'],
  ['t=3 u=3 v=3 w=3', [...lists, ['v', 'w']], 'the coPartitioned list of t, the coPartitioned list of v'],
])(
  'with the topics %s and coPartitioned %j, the warning does not say that a list can be separated',
  (topics, coPartitioned, names) => {
    const { reporter, lines } = new ReportedGroup('sticky')
    new UnitWarnings(reporter).check({ ...oneLine(`${topics} | A: *:`), coPartitioned }, 'range')
    expect(lines[0]!.message).toContain(`(${names}) can now be separated`)
    expect(lines[0]!.message).toContain('The topics within a list stay together')
  },
)

test('the warning stays short with thousands of topics', () => {
  const { reporter, lines } = new ReportedGroup('sticky')
  const topics = Object.fromEntries(Array.from({ length: 3000 }, (_, i) => [`tenant-${i}`, 1 + (i % 100)]))
  new UnitWarnings(reporter).check({ strategy: 'sticky', topics, members: [] }, 'range')
  expect(lines[0]!.message).toMatch(/ and \d+ more/)
  expect(JSON.stringify(lines).length).toBeLessThan(1000)
})

test('each message names the topics concerned', () => {
  expect(() => checkSubscription([['t', 'u', 'v']], ['t'])).toThrow('of [t, u, v]; subscribe to u, v too')
  const { reporter, lines } = new ReportedGroup('sticky')
  const cluster = { partitions: () => new Array(2).fill({}) }
  reportSplitUnit([['v', 'w'], ...lists], [readClaim('t-0')], { cluster, reporter })
  const warnings = new UnitWarnings(reporter)
  const check = (group: string, coPartitioned: string[][] = []) => {
    const request = { ...oneLine(group), coPartitioned }
    warnings.check(request, coPartitioned.length > 0 ? 'sticky' : 'range')
  }
  // The warning comes again only if the counts have been equal in between.
  for (const t of [2, 2, 1, 2]) check(`t=${t} u=1 v=${t} w=1 | A: *:`, [...lists, ['v', 'w']])
  check('t=3 u=3 | A: *: t-0 u-0 | B: *: t-1 u-1')
  const uneven = /counts \(t 2, u 1; v 2, w 1\)/
  const messages = [
    /^t-0 is assigned without u-0.+another client/,
    uneven,
    uneven,
    /\(t, u\) can now be separated.+only if your application joins/,
  ]
  expect(lines.map(({ message }) => message)).toEqual(messages.map(each => expect.stringMatching(each)))
})
