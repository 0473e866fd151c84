import { expect, test } from '@jest/globals'
import type { Broker } from '../cluster/requests'
import type { Group, Membership } from './membership'
import { ProtocolProbe } from './protocol-probe'

const { createErrorFromCode } = require('kafkajs/src/protocol/error')

test.each([
  ['a member', 'leader', 3],
  ['the broker (KIP-848)', '', 1],
])('the broker is tested first only if members plan: last plan by %s', async (_, leaderId, expected) => {
  let probes = 0
  const joinGroup = async ({ groupProtocols }: { groupProtocols: { name: string }[] }) => {
    probes++
    throw createErrorFromCode(groupProtocols[0]!.name === 'cooperative-sticky' ? 25 : 23)
  }
  const under = (name: string) => ({ name })
  const group = {
    coordinator: { send: (request: (broker: Broker) => unknown) => request({ joinGroup } as unknown as Broker) },
    subscription: { isCooperative: true, under, protocols: () => [under('cooperative-sticky')] },
    partitions: { held: [{}] },
  }
  const probe = new ProtocolProbe({ lastRound: { leaderId } } as Membership, group as unknown as Group)
  expect([await probe.mayKeepPartitions(), probes]).toEqual([true, expected])
  expect([await probe.mayKeepPartitions(), probes]).toEqual([true, expected + 1])
})
