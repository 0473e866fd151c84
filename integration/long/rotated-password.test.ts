/** Tests a group whose SASL password is changed on the broker while it runs. */
import { afterAll, expect, test } from '@jest/globals'
import { deniedMs } from '../../src/cluster/failures'
import { maxIdleMs } from '../../src/loop/sockets/socket'
import { GroupDriver } from '../../test/support/driver'
import type { RunningKafka } from '../../test/support/kafka'
import { fewThreads } from '../../test/support/kafka/properties'
import { setScramPassword, startSecuredKafka } from '../../test/support/secured'
import { until } from '../../test/support/wait'

const sasl = { mechanism: 'scram-sha-256', username: 'service', password: 'before' } as const
const properties = {
  ...fewThreads,
  'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256',
  'listener.name.plaintext.scram-sha-256.sasl.jaas.config':
    'org.apache.kafka.common.security.scram.ScramLoginModule required;',
  // Kafka's default. Reauthentication would end any client that has the old password.
  'connections.max.reauth.ms': '0',
}
/** Longer than an idle socket stays open, so that the expiry of the metadata asks for a new one. */
const metadataMaxAge = maxIdleMs + 10_000

let kafka: RunningKafka
let group: GroupDriver
afterAll(async () => {
  await group?.close()
  await kafka?.remove()
})

const setPassword = (password: string) => setScramPassword(kafka, 'SCRAM-SHA-256', sasl.username, password)

test('after its password is changed, a group outlasts its metadata and a member, and misses no record (needs Java and OpenSSL)', async () => {
  kafka = await startSecuredKafka({ properties })
  await setPassword(sasl.password)
  group = await GroupDriver.start(kafka, {
    topics: { orders: 6 },
    defaultTimeouts: true,
    kafka: { sasl, connectionTimeout: 10_000 },
    consumer: { metadataMaxAge },
  })
  const members = await group.add('a', 'b', 'c')
  await group.settled()

  await setPassword('after')
  const warnings = () =>
    members.map(({ logs }) => logs.filter(({ fields }) => fields.event === 'authentication-failed').length)
  await until('that each member fails to authenticate', () => !warnings().includes(0), {
    timeoutMs: 3 * metadataMaxAge,
  })
  await group.caughtUp(deniedMs + 2000)

  await group.member('c').stop()
  expect((await group.settled()).moved).toBe(2)
  await group.caughtUp(1000)
  await group.everyRecordOnce()
  expect(members.flatMap(({ crashes }) => crashes)).toEqual([])
  expect(warnings()).toEqual([1, 1, 1])
})
