import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { fakeCluster, groupOf, inspect, inspectJson } from '../testing/fake-broker'
import { fileWith } from '../testing/files'
import { run } from '../testing/run'

const weights = { t: { 0: 10 } }
const has = (t: number[], u: number[]) => ({ topics: ['t', 'u'], assigned: { t, u } })

function weighted(stated: string, a = has([0], []), b = has([1, 2, 3], [0, 1, 2, 3])) {
  fakeCluster({ t: 4, u: 4 }, groupOf({ a, b: { ...b, told: { weights: stated } } }))
}

test('a group that its weights balance is not called unbalanced, and nothing is predicted to move', async () => {
  weighted(JSON.stringify(weights))
  const file = fileWith('')
  const { stdout } = await inspect(`--reasons --save ${file}`)
  expect(stdout).toContain(`Balance     1 to 7 partitions per member, which is balanced by the group’s weights
Weights     the heaviest member has 10, and the mean is 8.5
Unassigned`)
  expect(stdout).toContain('Moves       0 of 8 partitions')
  expect(JSON.parse(readFileSync(file, 'utf8'))).toMatchObject({ formatVersion: 2, weights })
  expect((await run(`inspect --replay ${file}`)).stdout).toContain('Moves       0 of 8 partitions')
})

test('predictions follow the weights', async () => {
  weighted(JSON.stringify(weights))
  const { whatIf, deploy } = await inspectJson('--add 1 --deploy')
  expect(whatIf!.members[0]).toMatchObject({ memberId: 'a', after: { t: [0] }, gains: {} })
  expect(deploy!.handOver.moved).toEqual({ min: 8, max: 8 })
})

test('even counts are not called balanced against the weights', async () => {
  weighted(JSON.stringify(weights), has([0, 1], [0, 1]), has([2, 3], [2, 3]))
  expect((await inspect()).stdout).toContain(
    'not balanced by the group’s weights: 3 moves would leave the heaviest member with 10',
  )
})

test.each(['', '{"t":0}'])('with the unreadable weights "%s", it neither judges nor predicts', async stated => {
  weighted(stated)
  const { stdout } = await inspect()
  expect(stdout).toContain('which cannot be judged')
  expect(stdout).not.toContain('Uneven')
  for (const flag of ['--add 1', '--deploy', '--deploy --strategy range'])
    expect((await inspectJson(flag)).error?.code).toBe('STICKY_ERR_UNKNOWN_WEIGHTS')
})
