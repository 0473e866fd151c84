/** What a starting member does with the state files of dead processes. The simulation covers its place in a group. */

import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals'
import * as client from 'prom-client'
import { compile } from '../../../../test/support/compile'
import { root } from '../../../../test/support/root'
import { neverOwned } from '../../../assignment/moves/who-counts'
import type { LogFields } from '../../../report/logger'
import { prometheusMetrics } from '../../../report/prometheus'
import { Reporter } from '../../../report/reporter'
import { unguarded } from '../../../support/background'
import type { Group } from '../group'
import { fakeGroup, fakeMember, kafkaError, pretend } from '../testing/fake-group'
import { DeadMembers } from './dead-members'
import { loopCrashes } from './early-crashes'
import { type DeadStateFile, StateDirectory } from './state-directory'
import { formatVersion } from './state-format'

// A member joins without waiting for slow files. With fake timers these tests wait, however busy the machine is.
jest.setTimeout(120_000)

let directory: string
const started: DeadMembers[] = []

beforeEach(() => {
  directory = mkdtempSync('/tmp/state-')
})

afterEach(async () => {
  await Promise.all(started.splice(0).map(each => each.deleteStateFile()))
  rmSync(directory, { recursive: true })
})

const claims = (generation: number, partitions: number[], topic = 'orders') => ({
  generation,
  partitions: [{ topic, partitions }],
})

const leaseMs = 30_000
const ownClientId = fakeGroup().reporter.clientId
const firstLife = { clientId: expect.any(String), earlyDeaths: 1, keepsClientId: false }

function dies(memberId: unknown, last: unknown, clientId = ownClientId) {
  const stateFile = JSON.stringify({ memberId, last, clientId })
  execFileSync(process.execPath, [compile('src/loop/group/testing/state-file-keeper.ts'), directory, 'exit', stateFile])
}

/** Starts a member of a group whose coordinator is at `address`, and has `members`. */
async function start(
  members: Set<string>,
  {
    address = 'kafka1:9092',
    stateDirectory = directory as string | false,
    refusal = kafkaError('UNKNOWN_MEMBER_ID'),
    clientId = ownClientId,
  } = {},
) {
  const asked: string[] = []
  const removeMember = async (memberId: string) => {
    asked.push(memberId)
    if (!members.delete(memberId)) throw refusal
  }
  const coordinator = { groupId: 'orders', memberId: 'new', address, removeMember }
  const { subscription } = fakeGroup()
  subscription.subscribe(['orders'])
  const lines: LogFields[] = []
  const log = (message: string, fields: object) => void lines.push({ message, ...fields })
  const reporter = new Reporter('orders', { debug: log, info: log, warn: log, error: log })
  reporter.setClientId(clientId)
  const registry = new client.Registry()
  reporter.configure({ metrics: prometheusMetrics({ client, registry }) })
  started.push(
    new DeadMembers(stateDirectory, {
      coordinator,
      subscription,
      reporter,
      inBackground: unguarded,
    } as unknown as Group),
  )
  await started.at(-1)!.replace(Promise.resolve(), leaseMs)
  const { values } = await registry.getSingleMetric('kafka_consumer_dead_members_removed_total')!.get()
  return { asked, last: subscription.last, lines, counted: values[0]?.value ?? 0 }
}

test('a broker that refuses to remove dead members costs one warning', async () => {
  dies('orders-1', claims(7, [0]))
  dies('orders-2', claims(7, [1]))
  const { last, lines } = await start(new Set(), { refusal: kafkaError('GROUP_AUTHORIZATION_FAILED') })
  expect([last, lines]).toMatchObject([
    null,
    [{ event: 'feature-unavailable', request: 'LeaveGroup for a dead member' }],
  ])
})

test('a member removes one that has died here, claims its partitions, and logs and counts that', async () => {
  dies('orders-1', claims(7, [0, 1, 2]))
  const { last, lines, counted } = await start(new Set(['orders-1']))
  expect([last, counted]).toEqual([claims(7, [0, 1, 2]), 1])
  expect(lines).toEqual([
    {
      event: 'member-died',
      groupId: 'orders',
      deadMember: 'orders-1',
      removed: 1,
      partitions: 3,
      message:
        'orders-1 has died on this host without leaving the group; this member removed 1 dead member from the group, and takes back 3 partitions: orders 0-2',
    },
  ])
  expect(await start(new Set())).toMatchObject({ asked: [], last: null, lines: [] })
})

test('a member with another client id claims the partitions as ones that it has never owned', async () => {
  dies('orders-1', claims(7, [0, 1, 2]), 'another')
  const lines = [{ message: expect.stringContaining('takes over 3 partitions') }]
  expect(await start(new Set(['orders-1']))).toMatchObject({ last: claims(neverOwned, [0, 1, 2]), lines })
})

test('the first to restart removes all, and each takes the newest claims on its topics that are left', async () => {
  dies('a', claims(7, [0]))
  dies('b', claims(8, [1]))
  dies('c', claims(9, [0], 'payments'))
  dies('d', null)
  const members = new Set('abcd')
  expect(await start(members)).toMatchObject({ last: claims(8, [1]), counted: 4 })
  expect(await start(members)).toMatchObject({ last: claims(7, [0]), counted: 0, asked: [] })
  expect(await start(members)).toMatchObject({ last: null, lines: [] })
})

test('a group of the same name in another cluster neither takes nor destroys a state file', async () => {
  dies('a', claims(7, [0]))
  dies('b', claims(6, [1]))
  const members = new Set('ab')
  const elsewhere = () => start(new Set(), { address: 'staging:9092' })
  expect(await elsewhere()).toMatchObject({ last: null, lines: [] })
  expect(await start(members)).toMatchObject({ last: claims(7, [0]) })
  expect(await elsewhere()).toMatchObject({ last: null, lines: [] })
  expect(await start(members)).toMatchObject({ last: claims(6, [1]) })
})

test('with stateDirectory false nobody is removed, and a directory that cannot be used is logged once', async () => {
  dies('a', claims(7, [0]))
  expect(await start(new Set('a'), { stateDirectory: false })).toMatchObject({ asked: [], lines: [] })
  const { lines } = await start(new Set('a'), { stateDirectory: '/dev/null' })
  await started.at(-1)!.replace(Promise.resolve(), leaseMs)
  const message = expect.stringMatching(
    /^Cannot keep state files in .dev.null .+is no directory.+another directory.+the option stateDirectory/,
  )
  expect(lines).toMatchObject([{ event: 'state-directory-unusable', stateDirectory: '/dev/null', message }])
})

const read = (path: string) => JSON.parse(readFileSync(path, 'utf8'))
const released = read(join(root, 'test/cases/stored/739ccd12/state-file.note'))

function stateFilePath(): string {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' })
  return join(directory, names.find(name => name.endsWith('.note'))!)
}

/** A process dies and leaves `file`, which gets that process' id and the inode of its socket. */
function leaves(file: object): string {
  dies('a', null)
  const path = stateFilePath()
  const { inode, pid } = read(path)
  writeFileSync(path, JSON.stringify({ ...file, inode, pid }))
  return path
}

test('a state file of 739ccd12 is read whole, and its successor has all that 739ccd12 reads', async () => {
  leaves(released)
  const keep = jest.spyOn(StateDirectory.prototype, 'keep')
  const { memberId, last, clientId } = released.content
  expect(await start(new Set([memberId]), { clientId })).toMatchObject({ asked: [memberId], last })
  await keep.mock.results.at(-1)!.value
  // 739ccd12 ignores the fields that it does not know.
  expect(read(stateFilePath())).toMatchObject({
    formatVersion: 1,
    inode: expect.stringMatching(/^\d+$/),
    pid: process.pid,
    content: { memberId: 'new', last, clientId: expect.any(String), earlyDeaths: 2, keepsClientId: true },
  })
})

test('a state file of a newer format is left alone, with a warning that says so', async () => {
  const path = leaves({ ...released, formatVersion: formatVersion + 1 })
  const { asked, last, lines } = await start(new Set([released.content.memberId]))
  expect([asked, last, read(path).content]).toEqual([[], null, released.content])
  const message = expect.stringMatching(/state file of format \d.*after a rollback/)
  expect(lines).toMatchObject([{ event: 'state-file-too-new', formatVersion: formatVersion + 1, message }])
})

/** A member that finds these state files without any process having died. `isTaken` means that others are faster. */
function finding(contents: unknown[], isTaken = false, removedMsAgo = 0) {
  const member = fakeGroup()
  pretend(member.coordinator, { memberId: 'new' })
  const keep = jest.spyOn(StateDirectory.prototype, 'keep').mockResolvedValue()
  const take = jest.fn(async () => !isTaken)
  const file = {
    isLabelled: false,
    labelledAt: Date.now() - removedMsAgo,
    hasLabel: () => true,
    setLabel: async () => {},
    take,
  }
  jest
    .spyOn(StateDirectory.prototype, 'findDead')
    .mockResolvedValue(contents.map((content): DeadStateFile => ({ content, ...file })))
  return { ...member, keep, take, deadMembers: new DeadMembers(directory, member.group) }
}

test.each([
  [claims(0, [0], 't'), 1],
  [claims(-1, [0], 't'), 0],
  [claims(1, [0, -1], 't'), 0],
  [claims(2 ** 31, [0], 't'), 0],
  [claims(1, [0.5], 't'), 0],
  [undefined, 0],
  [{ generation: 1 }, 0],
  [{ generation: '1', partitions: [] }, 0],
  [{ generation: 1, partitions: [{ topic: 7, partitions: [0] }] }, 0],
  [{ generation: 1, partitions: [{ topic: 't', partitions: 0 }] }, 0],
  [{ generation: 1, partitions: [{ topic: 't', partitions: [0] }, null] }, 0],
])('a state file with the claims %j removes %d members', async (last, removed) => {
  const { deadMembers, broker } = finding(['a', '', 7].map(memberId => ({ memberId, last })))
  await deadMembers.replace(Promise.resolve(), leaseMs)
  expect(broker.leaveGroup).toHaveBeenCalledTimes(removed)
})

test('inherited claims are saved at once, and the newest win in whichever order the files are found', async () => {
  const states = [2, 3, 1].map(generation => ({
    memberId: `m${generation}`,
    clientId: ownClientId,
    last: claims(generation, [0], 't'),
  }))
  const { deadMembers, keep, take, lines } = finding(states)
  await deadMembers.replace(Promise.resolve(), leaseMs)
  expect([keep.mock.calls, take.mock.calls.length]).toEqual([
    [[{ memberId: 'new', last: states[1]!.last, ...firstLife, keepsClientId: true }]],
    1,
  ])
  expect(lines).toMatchObject([{ level: 'warn', fields: { deadMember: 'm3', removed: 3 } }])
})

test.each([
  ['has claims of its own', claims(1, [1], 't'), false, 0],
  ['loses the race for the state file', null, true, 1],
])('a member that %s removes the dead one, but inherits nothing', async (_, last, isTaken, takes) => {
  const { deadMembers, subscription, take, lines } = finding([{ memberId: 'a', last: claims(7, [0], 't') }], isTaken)
  if (last) subscription.rememberAssignment(last.generation, last.partitions)
  await deadMembers.replace(Promise.resolve(), leaseMs)
  expect([subscription.last, take.mock.calls.length]).toEqual([last, takes])
  expect(lines).toMatchObject([{ fields: { deadMember: 'a', removed: 1, partitions: 0 } }])
})

test('a state file without claims is deleted with its member, but not before this one has an id', async () => {
  const { deadMembers, broker, take } = finding(
    [null, { generation: 1, partitions: [] }].map(last => ({ memberId: 'a', last })),
  )
  await deadMembers.replace(Promise.reject(kafkaError('GROUP_LOAD_IN_PROGRESS')), leaseMs)
  expect(broker.leaveGroup).not.toHaveBeenCalled()
  await deadMembers.replace(Promise.resolve(), leaseMs)
  expect(take).toHaveBeenCalledTimes(2)
})

test('only a dynamic member with an id leaves a state file', () => {
  const { keep } = finding([])
  for (const { group } of [fakeGroup(), fakeMember({ groupInstanceId: 'pod' }), fakeMember()])
    new DeadMembers(directory, group).saveStateFile()
  expect(keep.mock.calls).toEqual([[{ memberId: 'a', last: null, ...firstLife }]])
})

test('a member prefers the claims that were left under its client id to newer ones', async () => {
  const states = [fakeGroup().reporter.clientId, 'other'].map((clientId, i) => ({
    memberId: `m${i}`,
    clientId,
    last: claims(i, [i], 't'),
  }))
  const { deadMembers, subscription } = finding(states)
  await deadMembers.replace(Promise.resolve(), leaseMs)
  expect(subscription.last).toEqual(states[0]!.last)
})

test.each([
  [loopCrashes - 1, 0, 0],
  [loopCrashes, 0, leaseMs],
  [String(loopCrashes), 0, 0],
  [loopCrashes, 10_000, leaseMs - 10_000],
  [loopCrashes, leaseMs + 1, 0],
  [loopCrashes, -3_600_000, leaseMs],
])(
  'after %j early crashes, the last before any claims were saved and removed %d ms ago, a member gives way for %d ms',
  async (earlyDeaths, removedMsAgo, waitMs) => {
    const { deadMembers } = finding([{ memberId: 'dead', last: null, earlyDeaths }], false, removedMsAgo)
    expect(await deadMembers.replace(Promise.resolve(), leaseMs)).toBe(waitMs)
  },
)
