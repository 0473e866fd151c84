import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { encodeStickyUserData, encodeSubscription } from '../../protocol'
import { planFromJson } from './plan-request'

const base64 = (bytes: Uint8Array) => Buffer.from(bytes).toString('base64')

test('the example request in docs/cli.md gets the documented response', () => {
  const page = readFileSync(join(__dirname, '../../../docs/cli.md'), 'utf8')
  const [request, response] = [...page.matchAll(/```json(.*?)```/gs)].map(([, json]) => JSON.parse(json!))
  expect(planFromJson(request)).toMatchObject({ ...response, planMs: expect.any(Number) })
  expect(planFromJson(request)).not.toHaveProperty('reasons')
  expect(planFromJson({ ...request, reasons: true }).reasons).toHaveLength(4)
})

test('cooperative-sticky withholds what another member still holds, and lists what each member revokes', () => {
  const response = planFromJson({
    strategy: 'cooperative-sticky',
    topics: { t: 4 },
    members: [
      { memberId: 'A', topics: ['t'], owned: { t: [0, 1, 2, 3] }, generation: 1 },
      { memberId: 'B', topics: ['t'], owned: {} },
    ],
  })
  expect(response).toMatchObject({
    assignment: { A: { t: [0, 1] }, B: {} },
    withheld: { B: { t: [2, 3] } },
    revoked: { A: { t: [2, 3] } },
    kept: 2,
    moved: 0,
    minimumMoves: 2,
  })
})

test('minimumMoves gives no share to a member that waits or leaves', () => {
  const response = planFromJson({
    strategy: 'cooperative-sticky',
    topics: { t: 6 },
    members: [
      { memberId: 'A', topics: ['t'], owned: { t: [0, 1, 2] }, generation: 1, version: '1' },
      { memberId: 'B', topics: ['t'], owned: { t: [3, 4, 5] }, generation: 1, version: '1', leaving: true },
      { memberId: 'C', topics: ['t'], incoming: { t: [3, 4, 5] }, generation: 1, version: '2' },
    ],
  })
  expect([response.withheld, response.minimumMoves]).toEqual([{ C: { t: [3, 4, 5] } }, 3])
})

test.each(['sticky', 'cooperative-sticky', 'range', 'roundrobin', 'kafka-sticky'])('%s is a strategy', strategy => {
  const members = [{ memberId: 'A', topics: ['t', 'gone'], generation: null }]
  const response = planFromJson({ strategy, topics: { t: 2 }, members })
  expect(response).toMatchObject({ strategy, assignment: { A: { t: [0, 1] } }, missingTopics: ['gone'] })
})

test('accepts names like __proto__ and constructor', () => {
  const request = `{"strategy":"sticky","topics":{"__proto__":2,"constructor":1,"10":1},"members":[
    {"memberId":"__proto__","topics":["__proto__","constructor"],"owned":{"__proto__":[1]},"generation":1},
    {"memberId":"toString","topics":["10","hasOwnProperty"]}]}`
  const { assignment, missingTopics } = planFromJson(request)
  expect(JSON.stringify(assignment)).toBe('{"__proto__":{"__proto__":[0,1],"constructor":[0]},"toString":{"10":[0]}}')
  expect(missingTopics).toEqual(['hasOwnProperty'])
})

describe('members given by their metadata', () => {
  const topics = ['t']
  const plan = (strategy: string, metadata: Uint8Array, other: object = {}) =>
    planFromJson({
      strategy,
      topics: { t: 4 },
      members: [
        { memberId: 'A', metadata: base64(metadata) },
        { memberId: 'B', topics, ...other },
      ],
    })
  const owned = [{ topic: 't', partitions: [2, 3] }]

  test('sticky takes the claims from the userData, cooperative-sticky from ownedPartitions', () => {
    const inUserData = encodeSubscription({ topics, userData: encodeStickyUserData(owned, 3) })
    const inOwned = encodeSubscription({ topics, ownedPartitions: owned, generationId: 3 })
    expect(plan('sticky', inUserData).kept).toBe(2)
    expect(plan('sticky', inOwned).kept).toBe(0)
    expect(plan('cooperative-sticky', inOwned)).toMatchObject({ kept: 2, withheld: {} })
  })

  test('the generation in the metadata decides between conflicting claims', () => {
    const metadata = encodeSubscription({ topics, ownedPartitions: owned, generationId: 3 })
    expect(plan('cooperative-sticky', metadata, { owned, generation: 2 }).rejectedClaims).toMatchObject([
      { memberId: 'B' },
    ])
  })

  test('a member with malformed metadata loses its claims, and also its subscription if the topic list is damaged', () => {
    const whole = encodeSubscription({ topics, ownedPartitions: owned, generationId: 3 })
    const damaged = plan('cooperative-sticky', whole.subarray(0, whole.length - 8))
    expect(damaged).toMatchObject({ kept: 0, balance: { min: 2, max: 2 } })
    expect(damaged.metadataProblems).toEqual([
      { memberId: 'A', message: expect.stringMatching(/^ownedPartitions|^generationId/) },
    ])
    const garbage = plan('cooperative-sticky', Uint8Array.of(0, 1, 255, 255, 255))
    expect(garbage.assignment).toEqual({ A: {}, B: { t: [0, 1, 2, 3] } })
    expect(garbage.metadataProblems).toMatchObject([{ memberId: 'A' }])
    expect(plan('sticky', new Uint8Array()).assignment).toEqual({ A: {}, B: { t: [0, 1, 2, 3] } })
  })

  test('instanceId and rackId can be given next to the metadata', () => {
    const response = planFromJson({
      strategy: 'range',
      topics: { t: 1 },
      members: [
        { memberId: 'A', topics },
        { memberId: 'Z', metadata: base64(encodeSubscription({ topics })), instanceId: 'i' },
      ],
    })
    expect(response.assignment).toEqual({ A: {}, Z: { t: [0] } })
    const racks = planFromJson({
      strategy: 'range',
      topics: { t: [['r1'], ['r2']] },
      members: [
        { memberId: 'A', metadata: base64(encodeSubscription({ topics, rackId: 'r2' })) },
        { memberId: 'B', metadata: base64(encodeSubscription({ topics })), rackId: 'r1' },
      ],
    })
    expect(racks.assignment).toEqual({ A: { t: [1] }, B: { t: [0] } })
  })
})

describe('the error for an invalid request names the field', () => {
  const member = { memberId: 'A', topics: ['t'] }
  const request = { strategy: 'sticky', topics: { t: 1 }, members: [member] }
  const broken: [field: string, value: unknown][] = [
    ['request', null],
    ['request', []],
    ['request', 7],
    ['request', '{"strategy":'],
    ['request', ''],
    ['strategy', {}],
    ['strategy', { ...request, strategy: 'stickier' }],
    ['strategy', { ...request, strategy: 'constructor' }],
    ['reasons', { ...request, reasons: 1 }],
    ['topics', { ...request, topics: undefined }],
    ['topics', { ...request, topics: [] }],
    ['topics.t', { ...request, topics: { t: -1 } }],
    ['topics.t', { ...request, topics: { t: 1.5 } }],
    ['topics.t', { ...request, topics: { t: 1e15 } }],
    ['topics["a b"]', { ...request, topics: { 'a b': '3' } }],
    ['topics.t[1]', { ...request, topics: { t: [['r1'], 'r1'] } }],
    ['topics.t[1][0]', { ...request, topics: { t: [['r1'], [1]] } }],
    ['members', { ...request, members: undefined }],
    ['members', { ...request, members: {} }],
    ['members[1]', { ...request, members: [member, null] }],
    ['members[0].memberId', { ...request, members: [{ topics: [] }] }],
    ['members[1].memberId', { ...request, members: [member, member] }],
    ['members[0].topics', { ...request, members: [{ memberId: 'A' }] }],
    ['members[0].topics', { ...request, members: [{ memberId: 'A', topics: 't' }] }],
    ['members[0].topics[1]', { ...request, members: [{ memberId: 'A', topics: ['t', null] }] }],
    ['members[0].owned', { ...request, members: [{ ...member, owned: 't' }] }],
    ['members[0].owned.t', { ...request, members: [{ ...member, owned: { t: 0 } }] }],
    ['members[0].owned[0].topic', { ...request, members: [{ ...member, owned: [{ partitions: [] }] }] }],
    ['members[0].released[0].partitions', { ...request, members: [{ ...member, released: [{ topic: 't' }] }] }],
    ['members[0].generation', { ...request, members: [{ ...member, generation: '7' }] }],
    ['members[0].instanceId', { ...request, members: [{ ...member, instanceId: 1 }] }],
    ['members[0].rackId', { ...request, members: [{ ...member, rackId: [] }] }],
    ['members[0].metadata', { ...request, members: [{ memberId: 'A', metadata: 'AAM=!' }] }],
    ['members[0].metadata', { ...request, members: [{ memberId: 'A', metadata: 5 }] }],
    ['members[0].topics', { ...request, members: [{ ...member, metadata: 'AAAA' }] }],
  ]

  test.each(broken)('%s in %j', (field, value) => {
    expect(() => planFromJson(value)).toThrow(expect.objectContaining({ code: 'STICKY_ERR_INVALID_REQUEST', field }))
  })

  test('invalid claims are rejected without failing the request', () => {
    const claims = { t: [0, -1, 99, null, '0', 1.5, [], {}], other: [0] }
    const response = planFromJson({ ...request, members: [{ ...member, owned: claims }] })
    expect(response.kept).toBe(1)
    expect(response.rejectedClaims.reduce((sum, { count }) => sum + count, 0)).toBe(8)
  })
})

test('accepts metadata in base64url', () => {
  const members = [{ memberId: 'A', metadata: 'AAAAAAABAAF0_____w' }]
  expect(planFromJson({ strategy: 'range', topics: { t: 1 }, members }).assignment).toEqual({ A: { t: [0] } })
})
