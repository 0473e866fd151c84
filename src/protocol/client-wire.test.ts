import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { canonicalPartitions, decodeAssignment, decodeSubscription } from '.'
import { decodeCooperativeUserData, decodeStickyUserData } from './user-data'

/** Bytes that other Kafka clients really sent, each with the result of an independent decoder. See test/cases/README.md. */
const rows = readFileSync(join(__dirname, '../../test/cases/client-wire.jsonl'), 'utf8')
  .trimEnd()
  .split('\n')
  .map((line, i) => ({ line: i + 1, ...JSON.parse(line) }))
const subscriptions = rows.filter(row => 'metadata_base64' in row)
const assignments = rows.filter(row => 'assignment_base64' in row)

const bytesOf = (base64: string): Uint8Array => new Uint8Array(Buffer.from(base64, 'base64'))
/** The test data give an unknown generation as -1 or omit it, whereas our decoders return null. */
const generationOf = (generation = -1) => (generation < 0 ? null : generation)

test.each(subscriptions)('line $line: a subscription of $client, $strategy, $phase', row => {
  const { topics, userData_base64, ownedPartitions = [], generationId, rackId = null } = row.decoded
  const userData = userData_base64 === null ? null : bytesOf(userData_base64)
  expect(decodeSubscription(bytesOf(row.metadata_base64))).toEqual({
    topics,
    userData,
    ownedPartitions,
    generationId: generationOf(generationId),
    rackId,
    problem: null,
  })
  const { kind, partitions = [] } = row.userData
  const generation = generationOf(row.userData.generation)
  if (kind === '4-bytes') expect(decodeCooperativeUserData(userData)).toBe(generation)
  else expect(decodeStickyUserData(userData)).toEqual({ partitions, generation, problem: null })
})

test.each(assignments)('line $line: an assignment of $client, $strategy, $phase', row => {
  // librdkafka can list a topic twice. Our decoder merges the two entries, so merge them in the expected result too.
  const partitions = canonicalPartitions(row.decoded.partitions)
  expect(decodeAssignment(bytesOf(row.assignment_base64))).toEqual({ partitions, problem: null })
})
