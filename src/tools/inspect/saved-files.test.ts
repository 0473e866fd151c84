import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { root } from '../../../test/support/root'
import { formatVersion, readRequest } from '../plan/read-request'
import { fakeCluster, groupOf, inspect } from '../testing/fake-broker'
import { fileWith } from '../testing/files'
import { run } from '../testing/run'

const released = (name: string) => join(root, 'test/cases/stored/739ccd12', name)
const read = (path: string) => JSON.parse(readFileSync(path, 'utf8'))

test.each([
  ['eager.json', '4 of 12 partitions; the minimum for the best balance is 4; 8 stay'],
  ['eager-joined.json', '8 of 12 partitions; the minimum for the best balance is 8; 4 stay'],
  ['hand-over.json', '8 of 12 partitions; the minimum for the best balance is 4; 4 stay'],
  ['hand-over-joined.json', '8 of 12 partitions; the minimum for the best balance is 4; 4 stay'],
])('%s of 739ccd12 gives the prediction that 739ccd12 gave', async (name, moves) => {
  // run() splits its line at spaces, which the checkout's path may have.
  const file = fileWith(readFileSync(released(name)))
  const replayed = await run(`inspect --replay ${file} --add 1`)
  expect(replayed).toMatchObject({ status: 0, stdout: expect.stringContaining(moves) })
  expect(JSON.parse((await run(`plan ${file}`)).stdout).metadataProblems).toEqual([])
})

test.each(['eager.json', 'hand-over.json'])('no value in %s of 739ccd12 is lost', name => {
  const saved = JSON.parse(readFileSync(released(name), 'utf8'), (_, value) => value ?? undefined)
  expect(JSON.parse(JSON.stringify(readRequest(read(released(name)))))).toEqual(JSON.parse(JSON.stringify(saved)))
})

test.each([
  ['current', 'hand-over.json'],
  ['joined', 'hand-over-joined.json'],
])('--claims %s saves the same fields as 739ccd12, and the format', async (claims, name) => {
  const file = fileWith('')
  fakeCluster({ t: 1 }, groupOf({ a: { topics: ['t'], assigned: { t: [0] }, says: { version: 'v1' } } }))
  await inspect(`--claims ${claims} --save ${file}`)
  const [saved, old] = [read(file), read(released(name))]
  expect(saved.formatVersion).toBe(formatVersion)
  expect(Object.keys(saved)).toEqual(['formatVersion', ...Object.keys(old)])
  expect(Object.keys(saved.members[0])).toEqual(Object.keys(old.members[0]))
  expect(await run(`inspect --replay ${file}`)).toMatchObject({ status: 0 })
})

test.each(['plan', 'inspect --replay'])('%s asks for an upgrade if the format is newer', async command => {
  const file = fileWith(JSON.stringify({ groups: [], formatVersion: formatVersion + 1 }))
  const { status, stdout, stderr } = await run(`${command} ${file}`)
  expect([status, stdout + stderr]).toEqual([
    2,
    expect.stringMatching(/has format \d.*upgrade kafkajs-sticky-assignor/),
  ])
})
