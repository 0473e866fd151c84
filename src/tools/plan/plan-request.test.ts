import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { encodeStickyUserData, encodeSubscription } from '../../protocol'
import { planFromJson } from '../testing/plan-from-json'
import { maxReasons } from './plan-request'

const plan = (strategy: string, t: unknown, ...members: object[]) => planFromJson({ strategy, topics: { t }, members })
const topics = ['t']
const A = { memberId: 'A', topics }
const B = { memberId: 'B', topics }

test('the example request in docs/cli.md gets the documented response', () => {
  const page = readFileSync(join(__dirname, '../../../docs/cli.md'), 'utf8')
  const [request, response] = [...page.matchAll(/```json(.*?)```/gs)].map(([, json]) => JSON.parse(json!))
  expect(planFromJson(request)).toEqual({ ...response, planMs: expect.any(Number) })
  expect(planFromJson(request)).not.toHaveProperty('reasons')
  expect(planFromJson({ ...request, reasons: true }).reasons).toHaveLength(4)
})

test('cooperative-sticky withholds what another member still holds, and lists what each member revokes', () => {
  const response = plan('cooperative-sticky', 4, { ...A, owned: { t: [0, 1, 2, 3] } }, { ...B, owned: {} })
  expect(response.assignment).toEqual({ A: { t: [0, 1] }, B: {} })
  expect(response).toMatchObject({ kept: 2, moved: 0, minimumMoves: 2 })
  expect([response.withheld, response.revoked]).toEqual([{ B: { t: [2, 3] } }, { A: { t: [2, 3] } }])
})

test('with weights, the response has the load, and its minimumMoves are those of a plan by weight', () => {
  const members = [
    { ...A, owned: { t: [0, 1, 2] } },
    { ...B, owned: { t: [3, 4, 5] } },
  ]
  const response = planFromJson({ strategy: 'sticky', topics: { t: 6 }, weights: { t: { 0: 10 } }, members })
  expect(response).toMatchObject({ assignment: { A: { t: [0] } }, minimumMoves: 2, load: { heaviest: 10, mean: 7.5 } })
})

test('the response names the topics in weights that no member subscribes to', () => {
  const unused = (weights: object) =>
    planFromJson({ strategy: 'sticky', topics: { t: 2, u: 1 }, weights, members: [A] }).unusedWeights
  expect([unused({ t: 2, T: 2, u: 2, default: 2 }), unused({ t: 2 })]).toEqual([['T', 'u', 'default'], undefined])
})

test('the response names the partitions in weights that their topic lacks, unless the topic is missing', () => {
  const weights = { t: { 1: 5, 2: 5, 40: 5, default: 2 }, u: { 9: 5 }, gone: { 0: 5 } }
  const members = [{ memberId: 'A', topics: ['t', 'gone'] }]
  const response = planFromJson({ strategy: 'sticky', topics: { t: 2, u: 1 }, weights, members })
  expect(response).toMatchObject({ unusedWeights: ['u', 't-2', 't-40'], missingTopics: ['gone'] })
})

test('minimumMoves gives no share to a member that waits or leaves', () => {
  const { withheld, minimumMoves } = plan(
    'cooperative-sticky',
    6,
    { ...A, owned: { t: [0, 1, 2] }, version: '1' },
    { ...B, owned: { t: [3, 4, 5] }, version: '1', leaving: true },
    { memberId: 'C', topics, incoming: { t: [3, 4, 5] }, version: '2' },
  )
  expect([withheld, minimumMoves]).toEqual([{ C: { t: [3, 4, 5] } }, 3])
})

test.each(['sticky', 'cooperative-sticky', 'range', 'roundrobin', 'kafka-sticky'])('%s is a strategy', strategy => {
  const response = plan(strategy, 2, { ...A, topics: ['t', 'gone'], generation: null })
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

test('invalid claims are rejected without failing the request', () => {
  const response = plan('sticky', 1, { ...A, owned: { t: [0, -1, 99, null, '0', 1.5, [], {}], other: [0] } })
  expect([response.kept, response.rejectedClaims.reduce((sum, { count }) => sum + count, 0)]).toEqual([1, 8])
})

const sending = (bytes: Uint8Array) => ({ memberId: 'A', metadata: Buffer.from(bytes).toString('base64') })
const owned = [{ topic: 't', partitions: [2, 3] }]
const inOwned = encodeSubscription({ topics, ownedPartitions: owned, generationId: 3 })
const inUserData = encodeSubscription({ topics, userData: encodeStickyUserData(owned, 3) })
const metadataProblems = [{ memberId: 'A', message: expect.stringMatching(/^ownedPartitions|^generationId|^topics/) }]
const balance = { min: 2, max: 2 }
const allToB = { assignment: { A: {}, B: { t: [0, 1, 2, 3] } } }

test.each([
  ['claims in userData', 'sticky', inUserData, { kept: 2 }],
  ['claims in ownedPartitions', 'sticky', inOwned, { kept: 0 }],
  ['claims in ownedPartitions', 'cooperative-sticky', inOwned, { kept: 2, moved: 2 }],
  ['damaged claims', 'cooperative-sticky', inOwned.subarray(0, -8), { kept: 0, balance, metadataProblems }],
  ['damaged topics', 'cooperative-sticky', Uint8Array.of(0, 1, 255, 255, 255), { ...allToB, metadataProblems }],
  ['no bytes', 'sticky', new Uint8Array(), allToB],
])('plans a member whose metadata have %s under %s', (_, strategy, bytes, response) => {
  expect(plan(strategy, 4, sending(bytes), B)).toEqual(expect.objectContaining(response))
})

test('the generation in the metadata decides between conflicting claims', () => {
  const { rejectedClaims } = plan('cooperative-sticky', 4, sending(inOwned), { ...B, owned, generation: 2 })
  expect(rejectedClaims).toMatchObject([{ memberId: 'B' }])
})

test('metadata may be in base64url, and have instanceId and rackId next to them', () => {
  const other = { memberId: 'B', metadata: 'AAAAAAABAAF0_____w' }
  expect(plan('range', 1, A, { ...other, instanceId: 'i' }).assignment).toEqual({ A: {}, B: { t: [0] } })
  const inR2 = sending(encodeSubscription({ topics, rackId: 'r2' }))
  const { assignment } = plan('range', [['r1'], ['r2']], inR2, { ...other, rackId: 'r1' })
  expect(assignment).toEqual({ A: { t: [1] }, B: { t: [0] } })
})

const request = (changes: object) => ({ strategy: 'sticky', topics: { t: 1 }, members: [A], ...changes })
const withMember = (changes: object) => request({ members: [{ ...A, ...changes }] })

test.each<[string, unknown[]]>([
  ['request', [null, [], 7, '{"strategy":', '']],
  ['strategy', [{}, request({ strategy: 'stickier' }), request({ strategy: 'constructor' })]],
  ['reasons', [request({ reasons: 1 }), request({ reasons: true, topics: { t: maxReasons + 1 } })]],
  ['topics', [undefined, []].map(topics => request({ topics }))],
  ['topics.t', [-1, 1.5, 1e15].map(t => request({ topics: { t } }))],
  ['topics["a b"]', [request({ topics: { 'a b': '3' } })]],
  ['topics.t[1]', [request({ topics: { t: [['r1'], 'r1'] } })]],
  ['topics.t[1][0]', [request({ topics: { t: [['r1'], [1]] } })]],
  ['members', [undefined, {}].map(members => request({ members }))],
  ['members[1]', [request({ members: [A, null] })]],
  ['members[0].memberId', [withMember({ memberId: undefined })]],
  ['members[1].memberId', [request({ members: [A, A] })]],
  ['members[0].topics', [{ topics: undefined }, { topics: 't' }, { metadata: 'AAAA' }].map(withMember)],
  ['members[0].topics[1]', [withMember({ topics: ['t', null] })]],
  ['members[0].owned', [withMember({ owned: 't' })]],
  ['members[0].owned.t', [withMember({ owned: { t: 0 } })]],
  ['members[0].owned[0].topic', [withMember({ owned: [{ partitions: [] }] })]],
  ['members[0].released[0].partitions', [withMember({ released: [{ topic: 't' }] })]],
  ['members[0].Owned', [withMember({ Owned: { t: [0] } })]],
  ['members[0].rack', [withMember({ rack: 'r1' })]],
  ['members[0].owned[0].partition', [withMember({ owned: [{ topic: 't', partition: 0, partitions: [] }] })]],
  ['members[0].leaving', [withMember({ topics: undefined, metadata: 'AAAA', leaving: true })]],
  ['weights', [[], { t: 0 }, { t: { 0: '10' } }].map(weights => request({ weights }))],
  ['copartitioned', [request({ copartitioned: [] })]],
  ['["even-topics"]', [request({ 'even-topics': false })]],
  ['formatVersion', [0, '1', 99].map(formatVersion => request({ formatVersion }))],
  ['members[0].generation', [withMember({ generation: '7' })]],
  ['members[0].instanceId', [withMember({ instanceId: 1 })]],
  ['members[0].rackId', [withMember({ rackId: [] })]],
  [
    'members[0].metadata',
    ['AAM=!', 'AAAAA', 'AA=', 'AAAA==', 5].map(metadata => withMember({ topics: undefined, metadata })),
  ],
])('the error names the invalid field %s', (field, requests) => {
  for (const invalid of requests)
    expect(() => planFromJson(invalid)).toThrow(expect.objectContaining({ code: 'STICKY_ERR_INVALID_REQUEST', field }))
})

test.each([
  [{ Owned: {} }, 'members[0].Owned: unknown field; use owned'],
  [{ rack_id: 'r' }, 'members[0].rack_id: unknown field; use rackId'],
  [{ assigned: {} }, 'members[0].assigned: unknown field; use one of memberId, metadata, '],
])('the error for %j says what would be right', (field, message) => {
  expect(() => planFromJson(withMember(field))).toThrow(message)
})

test('metadata may have many megabytes', () => {
  const member = sending(encodeSubscription({ topics, userData: new Uint8Array(20_000_000) }))
  expect(plan('range', 1, member).assignment).toEqual({ A: { t: [0] } })
})

test('evenTopics decides whether the sticky strategies move partitions of uneven topics', () => {
  const members = ['t', 'u'].map(own => ({ memberId: own, topics: ['t', 'u'], owned: { [own]: [0, 1] } }))
  const answer = (more: object) => planFromJson({ strategy: 'sticky', topics: { t: 2, u: 2 }, members, ...more })
  expect(answer({})).toMatchObject({ moved: 2, minimumMoves: 2 })
  expect(answer({ evenTopics: false })).toMatchObject({ moved: 0, minimumMoves: 0 })
  expect(answer({ strategy: 'kafka-sticky' })).toMatchObject({ moved: 0, minimumMoves: 0 })
  expect(() => answer({ evenTopics: 'no' })).toThrow(expect.objectContaining({ field: 'evenTopics' }))
})
