// Tests the simulated coordinator against rules of Kafka 4.x that were seen on a real broker.
import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { createRandom } from '../runtime/random.mjs'
import { Coordinator } from './coordinator.mjs'
import { errors } from './protocol.mjs'

/** A clock that the test advances, and that leaves the global timers alone. */
class ManualClock {
  now = 0
  events = []
  at(time, _process, _stream, run) {
    const event = { time, run }
    this.events.push(event)
    return event
  }
  advance(ms) {
    const end = this.now + ms
    for (;;) {
      const next = this.events.filter(e => !e.cancelled && e.time <= end).sort((a, b) => a.time - b.time)[0]
      if (!next) break
      next.cancelled = true
      this.now = next.time
      next.run()
    }
    this.now = end
  }
}

let time
let group
beforeEach(() => {
  time = new ManualClock()
  group = new Coordinator({ clock: time, random: createRandom(1), log: () => {}, initialDelay: 0, onCommit: () => {} })
})

const offer = (...names) => names.map(name => ({ name, metadata: Buffer.from(name) }))
/** Sends a JoinGroup, and repeats it after MEMBER_ID_REQUIRED. The result's `last` is the final response. */
function join(clientId, protocols, more = {}) {
  const member = {}
  const request = { clientId, memberId: '', instanceId: null, sessionTimeout: 6000, rebalanceTimeout: 6000, protocols }
  const send = memberId =>
    group.join({ ...request, memberId, ...more }, response => {
      if (response.error === errors.memberIdRequired) send(response.memberId)
      else member.last = response
    })
  send(more.memberId ?? '')
  return member
}
/** Completes the rebalance. A static member's assignment is its instance id. */
function sync(...members) {
  for (const { last } of members) {
    const assignments = new Map(last.members.map(m => [m.id, Buffer.from(m.instanceId ?? 'share')]))
    group.sync({ generation: last.generation, memberId: last.memberId, assignments }, () => {})
  }
  time.advance(20)
}
const heartbeat = ({ memberId, generation }, instanceId = null) => group.heartbeat({ memberId, generation, instanceId })

test('a static member that returns gets its assignment without a rebalance', () => {
  const pod = join('a', offer('x'), { instanceId: 'pod' })
  time.advance(10)
  sync(pod)
  const back = join('a', [{ name: 'x', metadata: Buffer.from('other bytes') }], { instanceId: 'pod' })
  assert.equal(back.last.error, 0)
  assert.equal(back.last.generation, pod.last.generation)
  assert.notEqual(back.last.memberId, pod.last.memberId)
  // JoinGroup v5 cannot tell a returning member that it is the leader.
  assert.equal(back.last.leader, pod.last.memberId)
  assert.deepEqual(back.last.members, [])
  let assignment
  group.sync({ ...back.last, assignments: new Map() }, response => (assignment = response.assignment))
  assert.equal(String(assignment), 'pod')
})

test('of two processes with one instance id the older is fenced', () => {
  const older = join('a', offer('x'), { instanceId: 'pod' })
  time.advance(10)
  sync(older)
  const newer = join('a', offer('x'), { instanceId: 'pod' })
  assert.equal(heartbeat(older.last, 'pod'), errors.fencedInstanceId)
  assert.equal(heartbeat(older.last), errors.unknownMemberId)
  assert.equal(heartbeat(newer.last, 'pod'), 0)
})

test('a static member can be removed by its instance id', () => {
  const pod = join('a', offer('x'), { instanceId: 'pod' })
  const other = join('b', offer('x'))
  time.advance(10)
  sync(pod, other)
  assert.equal(group.members.size, 2)
  assert.equal(group.leave({ memberId: '', instanceId: 'nobody' }), errors.unknownMemberId)
  assert.equal(group.leave({ memberId: '', instanceId: 'pod' }), 0)
  assert.equal(group.members.size, 1)
})

test('the group uses the protocol that all members offer and most put first', () => {
  const members = [
    join('a', offer('cooperative-sticky', 'RoundRobinAssigner')),
    join('b', offer('cooperative-sticky', 'RoundRobinAssigner')),
    join('c', offer('RoundRobinAssigner', 'cooperative-sticky')),
  ]
  time.advance(10)
  assert.deepEqual(
    members.map(m => m.last.protocol),
    Array(3).fill('cooperative-sticky'),
  )
})

test('a JoinGroup with a made-up member id tells whether all members support a protocol', () => {
  const first = join('a', offer('cooperative-sticky', 'RoundRobinAssigner'))
  time.advance(10)
  sync(first)
  const probe = () => join('q', offer('cooperative-sticky'), { memberId: 'made-up' }).last.error
  assert.equal(probe(), errors.unknownMemberId)
  join('b', offer('RoundRobinAssigner'))
  assert.equal(probe(), errors.inconsistentProtocol)
})

test('after a fail-over only the chosen protocol of each member is known', () => {
  const member = join('a', offer('cooperative-sticky', 'RoundRobinAssigner'))
  time.advance(10)
  sync(member)
  group.failOver(100)
  assert.equal(join('b', offer('RoundRobinAssigner')).last.error, errors.loadInProgress)
  time.advance(100)
  assert.equal(heartbeat(member.last), 0)
  assert.equal(join('b', offer('RoundRobinAssigner')).last.error, errors.inconsistentProtocol)
})
