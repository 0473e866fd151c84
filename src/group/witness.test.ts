import { expect, test } from '@jest/globals'
import type { PlanReport } from '../planner/types'
import { appointWitness, Witness } from './witness'

type Member = Parameters<typeof appointWitness>[0][number]

const member = (memberId: string, says: Partial<Member> = {}): Member => ({
  memberId,
  topics: [],
  version: '1',
  watched: [],
  ...says,
})
const old = [member('busy', { leaving: true }), member('done', { leaving: true })]
const changes = Object.entries({ busy: 1, done: 0, a: 1 }).map(([memberId, assigned]) => ({ memberId, assigned }))
const report = { handOver: { leaving: ['busy', 'done'] }, changes } as unknown as PlanReport

test.each([
  ['a member that stays', [member('a')], 'a'],
  ['no other client', [{ memberId: 'a', topics: [] }, member('b')], 'b'],
  ['the same as before', [member('a'), member('b', { watched: ['busy'] }), member('c')], 'b'],
  ['one of a new version', [member('a', { watched: ['busy'] }), member('b', { version: '2' }), member('c')], 'b'],
  ['nobody, if all leave', [], ''],
])('the witness of leaving members that still have partitions is %s', (_, others, witness) => {
  const members = [...old, ...others]
  const ordersFor = appointWitness(members, report)
  expect(members.map(({ memberId }) => ordersFor(memberId).watch)).toEqual(
    members.map(({ memberId }) => (memberId === witness ? ['busy'] : [])),
  )
})

test('a witness counts each watched member that is gone once', () => {
  const witness = new Witness()
  expect(witness.update({ watch: ['busy', 'gone', 'dead'], stillThere: 0 })).toBe(0)
  const orders = appointWitness([...old, member('a', { watched: witness.watched })], report)('a')
  expect([witness.update(orders), witness.update(orders), witness.update({ watch: [], stillThere: 5 })]).toEqual([
    2, 0, 0,
  ])
})
