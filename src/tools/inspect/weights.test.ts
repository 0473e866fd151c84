import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { type FakeMember, fakeCluster, groupOf, inspect, inspectJson } from '../testing/fake-broker'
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

const measuring = { says: { load: { weights: '{"t":{"0":3}}', isOverloaded: false, partitions: [] } } }
const told = { told: { weights: JSON.stringify(weights) } }
const [heavy, light] = [has([0], []), has([1, 2, 3], [0, 1, 2, 3])]

function measured(a: FakeMember = { ...measuring, ...told }, b = a) {
  fakeCluster({ t: 4, u: 4 }, groupOf({ a: { ...heavy, ...a }, b: { ...light, ...b } }))
}

test('shows measured weights as the leader has last stated them, and each member’s load', async () => {
  measured()
  const { stdout } = await inspect()
  expect(stdout).toContain('the mean is 8.5\nMeasured    { t: { 0: 10 } }\n')
  expect(stdout.match(/(?<=^ {2}Load +)\d.*/gm)).toEqual(['10, by measured weights', '7, by measured weights'])
  expect((await inspectJson()).group).toMatchObject({ weights, isMeasured: true, notes: [] })
})

test('a group that measures is called so before it has weights', async () => {
  measured(measuring)
  expect((await inspect()).stdout).toMatch(/^Measured +no weights/m)
})

test('the weights of a leader without the option are not called measured', async () => {
  measured({ ...measuring, ...told }, told)
  const { stdout } = await inspect()
  expect(stdout).toContain('  Load        10, by weights\n')
  expect(stdout).not.toMatch(/measured/i)
})

test('names the members that do not measure, as one of them may lead', async () => {
  measured(measuring, {})
  expect((await inspectJson()).group!.notes).toEqual([expect.stringMatching(/'measured' is missing on b\b.*leader/)])
  expect((await inspect()).stdout).toMatch(/^Measured +no weights$/m)
})

test.each(['current', 'joined'])('measured weights are predicted with and saved, from %s claims', async claims => {
  const says = { ...measuring.says, version: 'v1' }
  measured({ says, ...told, claimed: heavy.assigned }, { says, ...told, claimed: light.assigned })
  const file = fileWith('')
  const { whatIf, deploy } = await inspectJson(`--claims ${claims} --add 1 --deploy --save ${file}`)
  expect(whatIf!.members[0]).toMatchObject({ after: { t: [0] }, gains: {} })
  expect(deploy!.handOver.moved).toEqual({ min: 8, max: 8 })
  expect(JSON.parse((await run(`plan ${file}`)).stdout)).toMatchObject({ moved: 0, load: { heaviest: 10 } })
  expect(JSON.parse((await run(`inspect --replay ${file} --add 1 --format json`)).stdout).whatIf.members).toEqual(
    whatIf!.members,
  )
})
