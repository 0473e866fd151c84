// Tests that the simulated coordinator follows some rules of a Kafka 4.x broker. They need tests of their own, because
// the saved scenarios would still pass if the simulation got these rules wrong.
import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { Clock } from '../runtime/clock'
import { createRandom } from '../runtime/random'
import { Coordinator } from './coordinator'
import { errors, type JoinRequest } from './protocol'
import { joinError, type Offer } from './roster'

let clock: Clock
let group: Coordinator
beforeEach(() => {
  clock = new Clock(1)
  group = new Coordinator({ clock, random: createRandom(1), log: () => {}, initialDelay: 0 })
})
const advance = (ms: number) => clock.runUntil(clock.now + ms)

const offer = (...names: string[]) => names.map(name => ({ name, metadata: Buffer.from(name) }))
/** Sends a JoinGroup and repeats it after MEMBER_ID_REQUIRED. The returned object gets the final response as `last`. */
function join(clientId: string, protocols: Offer[], more: Partial<JoinRequest> = {}) {
  const member = { last: joinError(-1) }
  const request = { clientId, memberId: '', instanceId: null, sessionTimeout: 6000, rebalanceTimeout: 6000, protocols }
  const send = (memberId: string): void =>
    group.join({ ...request, memberId, ...more }, response => {
      if (response.error === errors.memberIdRequired) send(response.memberId)
      else member.last = response
    })
  send(more.memberId ?? '')
  return member
}
/** Completes the rebalance of a group with one member. */
async function complete(member: ReturnType<typeof join>) {
  await advance(10)
  group.sync({ ...member.last, assignments: new Map() }, () => {})
  await advance(20)
}

test('JoinGroup v5 does not tell a restarted static leader that it leads', async () => {
  const pod = join('a', offer('x'), { instanceId: 'pod' })
  await complete(pod)
  const back = join('a', offer('x'), { instanceId: 'pod' })
  assert.notEqual(back.last.memberId, pod.last.memberId)
  assert.equal(back.last.leader, pod.last.memberId)
  assert.deepEqual(back.last.members, [])
})

test('a static member that restarts before its first generation does not expire while it waits for it', async () => {
  await complete(join('a', offer('x'), { sessionTimeout: 60_000, rebalanceTimeout: 10_000 }))
  join('b', offer('x'), { instanceId: 'pod' })
  const back = join('b', offer('x'), { instanceId: 'pod' })
  await advance(10_000)
  assert.equal(back.last.generation, 2)
})

test('a leader stays the leader, and any member can succeed it, a newcomer too', async () => {
  const successors = new Set<string>()
  for (let seed = 1; seed <= 20; seed++) {
    group = new Coordinator({ clock, random: createRandom(seed), log: () => {}, initialDelay: 0 })
    const [a, b] = [join('a', offer('x')), join('b', offer('x'))]
    await advance(10)
    assert.equal(b.last.leader, a.last.memberId)
    join('c', offer('x'))
    group.leave({ memberId: a.last.memberId, instanceId: null })
    join('b', offer('x'), { memberId: b.last.memberId })
    successors.add(group.clientIds.get(group.leader!)!)
  }
  assert.deepEqual([...successors].sort(), ['b', 'c'])
})

test('the group uses the protocol that all members offer and most put first', async () => {
  const members = [
    join('a', offer('cooperative-sticky', 'RoundRobinAssigner')),
    join('b', offer('cooperative-sticky', 'RoundRobinAssigner')),
    join('c', offer('RoundRobinAssigner', 'cooperative-sticky')),
  ]
  await advance(10)
  for (const { last } of members) assert.equal(last.protocol, 'cooperative-sticky')
})

test('after a failover only the chosen protocol of each member is known', async () => {
  const member = join('a', offer('cooperative-sticky', 'RoundRobinAssigner'))
  await complete(member)
  group.failOver(100)
  await advance(100)
  assert.equal(group.heartbeat(member.last), 0)
  assert.equal(join('b', offer('RoundRobinAssigner')).last.error, errors.inconsistentProtocol)
})

test('while it loads, the coordinator accepts a heartbeat, and tells a member that syncs to join again', async () => {
  const member = join('a', offer('x'))
  await complete(member)
  group.failOver(100)
  const answers = [group.heartbeat(member.last)]
  group.sync({ ...member.last, assignments: new Map() }, ({ error }) => answers.push(error))
  assert.deepEqual(answers, [0, errors.rebalanceInProgress])
})

const interruptions = { 'a new rebalance': () => join('c', offer('x')), 'a failover': () => group.failOver(100) }
for (const [name, interrupt] of Object.entries(interruptions))
  test(`a SyncGroup that waits behind another on its connection is answered at ${name}`, async () => {
    const [, follower] = [join('a', offer('x')), join('b', offer('x'))]
    await advance(10)
    const request = { ...follower.last, assignments: new Map() }
    const answers: number[] = []
    group.sync(request, () => group.sync(request, ({ error }) => answers.push(error)))
    interrupt()
    assert.deepEqual(answers, [errors.rebalanceInProgress])
  })
