import { expect, test } from '@jest/globals'
import { ObservedOwners } from './owners'

test.each([
  ['a first assignment', '+a', 0, 0, 0],
  ['a move', '+a -a +b', 1, 0, 0],
  ['a move there and back', '+a -a +b -b +a', 2, 0, 0],
  ['a partition that is revoked and stays', '+a -a +a', 0, 1, 0],
  ['two owners for a moment', '+a +b -a', 1, 0, 1],
  ['an owner that outstays two others', '+a +b -b +c', 2, 0, 2],
])('counts %s (%s)', (_, history, moves, interruptions, overlaps) => {
  const owners = new ObservedOwners()
  const members: Record<string, object> = { a: {}, b: {}, c: {} }
  for (const [sign, name] of history.split(' ')) owners[sign === '+' ? 'assigned' : 'released'](members[name!]!, [0])
  expect(owners).toMatchObject({ moves, interruptions, overlaps })
})
