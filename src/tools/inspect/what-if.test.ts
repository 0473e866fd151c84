import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { temporaryDirectory } from '../../../test/support/watchdog'
import { fakeCluster, groupOf, inspect } from '../testing/fake-broker'
import { run } from '../testing/run'

const file = join(temporaryDirectory('replay'), 'request.json')

const request = {
  strategy: 'sticky',
  topics: { t: 4, u: [['r1']] },
  members: [
    { memberId: 'api', topics: ['t'], owned: { t: [0, 1] }, generation: 3 },
    { memberId: 'api-2\u001b', topics: ['t', 't'], owned: { t: [2, 3] }, generation: 3 },
    { memberId: 'new-1', topics: ['u'], owned: { u: [0] }, generation: 3 },
  ],
}

function replay(flags: string, saved: object = request) {
  // The file starts with a byte order mark, because some shells and editors write one and `--replay` has to accept it.
  writeFileSync(file, `\ufeff${JSON.stringify(saved)}`)
  return run(`inspect --replay ${file} ${flags}`)
}

test.each([
  ['--remove api-', /api +2 → 4 +gets t 2-3\n/],
  ['--remove api --reasons', /^What if api leaves\?.*\n {2}t-1: → api-2\S+, api owned it and has left\n/s],
  ['--remove api --partitions t=5 --reasons', /t-1: .*has left\n {2}t-4: .*, nobody owned it\n/],
  [
    '--partitions t=6,u=2',
    /t grows from 4 to 6 partitions, topic u grows from 1 to 2.*0 of 8.* is 0; 5 stay\nNew +3 partitions/s,
  ],
  ['--add 4', /\nIdle +at least 2 of 7 members: there are more members than partitions of t\n/],
  ['--add 2', /2 members join and read t\?.*new-2 +0 → 1.*new-3 +0 → 1/s],
  [
    '--partitions t=6 --partitions u=2',
    /t grows from 4 to 6 partitions, topic u grows from 1 to 2.*0 of 8.* is 0; 5 stay\nNew +3 partitions/s,
  ],
  ['--partitions tt=6', /topic tt appears with 6 partitions \(no member reads it\)/],
  ['--partitions t=4', /topic t keeps its 4 partitions.*0 of 5/s],
  ['--partitions t=0', /topic t is deleted.*Missing +topic t/s],
  ['--partitions __proto__=2 --add 1=__proto__ --add 1', /new-2 +0 → 2 +gets __proto__ 0-1\n +new-3/],
  ['--strategy roundrobin --format json', /"moved": 2,.*"minimumMoves": 0,/s],
])('predicts the rebalance after %s', async (flags, output) => {
  expect(await replay(flags)).toEqual({ status: 0, stdout: expect.stringMatching(output), stderr: '' })
})

test.each([
  ['--add 1=gone', 'a new member cannot read topic "gone"'],
  ['--remove a', 'it matches several members: api, api-2\\u{1b}\n'],
  ['--remove api,x', 'to remove several members, repeat --remove\n'],
  ['--remove x', 'it matches none of api, '],
  ['--partitions t=3', 'cannot shrink to 3'],
  ['--partitions x=0', 'cannot delete topic "x"'],
])('rejects %s with exit status 2, also as JSON', async (flags, message) => {
  const { stdout, ...result } = await replay(`${flags} --format json`)
  expect(result).toEqual({ status: 2, stderr: expect.stringContaining(message) })
  expect(JSON.parse(stdout).error.code).toBe('STICKY_ERR_IMPOSSIBLE_CHANGE')
})

test.each([
  ['current', { instanceId: 'pod-1', owned: { t: [1] }, generation: 8, rackId: 'r1' }],
  ['joined', { instanceId: 'pod-1', metadata: expect.any(String) }],
])('--claims %s saves %j, and the topics of new members', async (claims, saved) => {
  const member = { topics: ['t'], assigned: { t: [1] }, claimed: { t: [0] }, generation: 7, rackId: 'r1' }
  fakeCluster({ t: 2, u: 1 }, groupOf({ 'pod-1-2da6b6b8-c552-4e3e-ac1a-2c374b5cca3b': member }))
  await inspect(`--claims ${claims} --add 1=u --save ${file}`)
  const topics = { t: [['r0'], ['r1']], u: [['r0']] }
  expect(JSON.parse(readFileSync(file, 'utf8'))).toMatchObject({ topics, members: [saved] })
})

test('a chain of moves names the member that has left', async () => {
  const members = [
    { memberId: 'a', topics: ['t', 'u'], owned: { u: [0] } },
    { memberId: 'b', topics: ['u'] },
    { memberId: 'gone', topics: ['t'], released: { t: [0] } },
  ]
  const { stdout } = await replay('--remove gone --reasons', { ...request, topics: { t: 1, u: 1 }, members })
  expect(stdout).toContain('u-0: a → b, chain (t-0) → a (u-0) → b; gone owned t-0 and has left;')
})

test('--partitions cannot pass the limit of a request', async () => {
  const stderr = expect.stringContaining('at most 10000000 partitions in all')
  expect(await replay('--partitions t=9999999,u=2')).toMatchObject({ status: 2, stderr })
})

test('members that only the strategy leaves idle are no surplus', async () => {
  const members = ['a', 'b'].map(memberId => ({ memberId, topics: ['t', 'u'] }))
  const { stdout } = await replay('--strategy range', { ...request, topics: { t: 1, u: 1 }, members })
  expect(stdout).toContain('Balance     0 to 2 partitions per member\n\n')
})

test('--add needs topics if the group is empty', async () => {
  expect((await replay('--add 1', { ...request, members: [] })).stderr).toContain('--add N=topic')
})

test('a missing or invalid file gives exit status 2', async () => {
  expect(await run('inspect --replay none')).toMatchObject({ status: 2, stderr: expect.stringContaining('ENOENT') })
  expect(await replay('--add 1', {})).toMatchObject({ status: 2, stderr: expect.stringContaining('strategy: ') })
})
