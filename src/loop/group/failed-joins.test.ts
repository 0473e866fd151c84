import { expect, test } from '@jest/globals'
import { logFailedJoin } from './failed-joins'
import type { Group } from './group'
import { ReportedGroup } from './testing/reported-group'

const { createErrorFromCode } = require('kafkajs/src/protocol/error')

/** The lines that a member logs whose joins fail `times` in a row, in a group that uses `protocol`. */
async function linesFor(error: unknown, times: number, protocol?: string) {
  const { reporter, lines } = new ReportedGroup('sticky')
  const coordinator = { describeGroup: async () => (protocol ? { protocol } : Promise.reject(error)) }
  const group = { coordinator, reporter, subscription: { strategies: ['sticky', 'range'] } } as unknown as Group
  for (let failures = 1; failures <= times; failures++) await logFailedJoin(group, error, failures)
  return lines
}

test('failed joins are logged with their cause after 4, 8, 16, … attempts', async () => {
  const error = 'Error: refused'
  expect(await linesFor(new Error('refused'), 20)).toMatchObject(
    [4, 8, 16].map(failures => ({
      level: 'warn',
      fields: { event: 'coordinator-unreachable', failures, error },
      message: expect.stringContaining(`${failures} attempts to join the group have failed (${error})`),
    })),
  )
})

test.each([
  ['cooperative-sticky', 'cooperativeStickyAssignor()'],
  ['sticky', 'stickyAssignor()'],
  ['range', 'rangeAssignor()'],
  ['roundrobin', 'roundRobinAssignor()'],
  ['NestReplyPartitionAssigner', 'Remove partitionAssigners'],
  ['custom', 'add an assigner of that name to'],
  [undefined, 'something else'],
])('a member that lacks the protocol %s is told: %s', async (protocol, advice) => {
  const fields = {
    event: 'protocol-refused',
    groupProtocol: protocol ?? 'something else',
    memberProtocols: 'sticky, range',
  }
  expect(await linesFor(createErrorFromCode(23), 4, protocol)).toMatchObject([
    { level: 'error', fields, message: expect.stringContaining(advice) },
  ])
})
