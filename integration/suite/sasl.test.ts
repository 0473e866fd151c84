/** Tests each SASL mechanism on the package's own sockets, over TLS, with sessions that have to be renewed. */
import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import { type AuthenticationProviderArgs, Kafka, type KafkaConfig, logLevel } from 'kafkajs'
import { cooperativeStickyAssignor } from '../../src'
import { GroupDriver } from '../../test/support/driver'
import type { RunningKafka } from '../../test/support/kafka'
import { fewThreads } from '../../test/support/kafka/properties'
import { passwords, setScramPassword, startSecuredKafka } from '../../test/support/secured'
import { until } from '../../test/support/wait'
import { temporaryDirectory } from '../../test/support/watchdog'

const { saslOf } = require('../../examples/rotating-password')

type Sasl = NonNullable<KafkaConfig['sasl']>

const sessionMs = 6000
const jaas = (mechanism: string, login: string) => ({
  [`listener.name.plaintext.${mechanism}.sasl.jaas.config`]: `org.apache.kafka.common.security.${login};`,
})
const properties = {
  ...fewThreads,
  'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER',
  ...jaas('scram-sha-256', 'scram.ScramLoginModule required'),
  ...jaas('scram-sha-512', 'scram.ScramLoginModule required'),
  // Without a validator, the broker accepts tokens that are not signed.
  ...jaas('oauthbearer', 'oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="admin"'),
  'connections.max.reauth.ms': String(sessionMs),
}

function token(validSeconds: number): string {
  const claims = { sub: 'reader', exp: Math.floor(Date.now() / 1000) + validSeconds }
  return [{ alg: 'none' }, claims].map(part => `${Buffer.from(JSON.stringify(part)).toString('base64url')}.`).join('')
}

/** A mechanism of the service's own, which speaks PLAIN. It needs its `this`, and is frozen. */
const ownMechanism = (password: string) =>
  Object.freeze({
    mechanism: 'PLAIN',
    message: Buffer.from(`\0reader\0${password}`),
    authenticationProvider({ saslAuthenticate }: AuthenticationProviderArgs) {
      const bytes = Buffer.concat([Buffer.alloc(4), this.message])
      bytes.writeInt32BE(this.message.length)
      return { authenticate: async () => void (await saslAuthenticate({ request: { encode: () => bytes } })) }
    },
  })

/** For each mechanism, its `sasl` option with right or wrong credentials. */
const mechanisms: Record<string, (isRight: boolean) => Sasl> = {
  ...Object.fromEntries(
    (['plain', 'scram-sha-256', 'scram-sha-512'] as const).map(mechanism => [
      mechanism,
      (isRight: boolean) => ({ mechanism, username: 'reader', password: isRight ? passwords.reader : 'guess' }) as Sasl,
    ]),
  ),
  oauthbearer: isRight => ({
    mechanism: 'oauthbearer',
    oauthBearerProvider: async () => (isRight ? { value: token(3600) } : Promise.reject(new Error('no token'))),
  }),
  custom: isRight => ownMechanism(isRight ? passwords.reader : 'guess'),
}
const names = Object.keys(mechanisms)

describe('SASL mechanisms (needs Java and OpenSSL)', () => {
  let kafka: RunningKafka
  let group: GroupDriver
  /** Each is more than a socket delivers at once. */
  const values = Array.from({ length: 8 }, () => randomBytes(300_000))

  beforeAll(async () => {
    kafka = await startSecuredKafka({ properties })
    for (const name of ['SCRAM-SHA-256', 'SCRAM-SHA-512'])
      await setScramPassword(kafka, name, 'reader', passwords.reader)
    group = await GroupDriver.start(kafka, { topics: { large: 1 }, traffic: 0 })
    const producer = clientOf(mechanisms.plain!(true)).producer({ idempotent: true })
    await producer.connect()
    for (const value of values) await producer.send({ topic: 'large', messages: [{ value }] })
    await producer.disconnect()
  })
  afterAll(async () => {
    await group?.close()
    await kafka?.remove()
  })

  const clientOf = (sasl: Sasl, lines: string[] = []) =>
    new Kafka({
      ...kafka.credentials,
      brokers: () => kafka.brokers,
      sasl,
      connectionTimeout: 30_000,
      reauthenticationThreshold: sessionMs - 2000,
      logLevel: logLevel.WARN,
      logCreator: () => entry => lines.push(entry.log.message),
    })
  const partitionAssigners = () => [cooperativeStickyAssignor({ stateDirectory: false })]

  test.concurrent.each(names)('%s: a consumer reads, and renews its sessions on the same sockets', async name => {
    const lines: string[] = []
    const options = { groupId: name, maxWaitTimeInMs: 500, heartbeatInterval: 1000 }
    const consumer = clientOf(mechanisms[name]!(true), lines).consumer({
      ...options,
      partitionAssigners: partitionAssigners(),
    })
    const answered: Record<string, number> = {}
    consumer.on(
      consumer.events.REQUEST,
      ({ payload: { apiName } }) => (answered[apiName] = (answered[apiName] ?? 0) + 1),
    )
    const read: Buffer[] = []
    try {
      await consumer.connect()
      await consumer.subscribe({ topics: [/^large$/], fromBeginning: true })
      await consumer.run({ eachMessage: async ({ message }) => void read.push(message.value!) })
      await until('that all records are read', () => read.length >= values.length)
      const before = { ...answered }
      const heartbeats = (2 * sessionMs) / options.heartbeatInterval
      await until('two sessions', () => answered.Heartbeat! > (before.Heartbeat ?? 0) + heartbeats)
      expect(answered.SaslHandshake! - answered.ApiVersions!).toBeGreaterThanOrEqual(6)
      // The number of sockets to a coordinator in docs/maintainers/failures.md.
      expect(answered.ApiVersions).toBeLessThanOrEqual(7)
      expect((await consumer.describeGroup()).members).toHaveLength(1)
      await consumer.stop()
      expect((await consumer.describeGroup()).members).toHaveLength(0)
    } finally {
      await consumer.disconnect()
    }
    expect(read.map((value, i) => value.equals(values[i]!))).toEqual(values.map(() => true))
    expect({ lines, joins: answered.SyncGroup }).toEqual({ lines: [], joins: 1 })
  })

  test('oauthbearer: connect() rejects if the broker refuses the token', async () => {
    const client = clientOf({ mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: token(-300) }) })
    const consumer = client.consumer({ groupId: 'expired', partitionAssigners: partitionAssigners() })
    await expect(consumer.connect()).rejects.toThrow(/OAUTHBEARER.*invalid_token/)
    await consumer.disconnect()
  })

  test('oauthbearer: a consumer whose tokens are refused from now on says so, and crashes', async () => {
    let [validSeconds, crash] = [3600, '']
    const oauthBearerProvider = async () => ({ value: token(validSeconds) })
    const lines: string[] = []
    const [assignor] = partitionAssigners()
    const consumer = clientOf({ mechanism: 'oauthbearer', oauthBearerProvider }, lines).consumer({
      groupId: 'expiring',
      partitionAssigners: [assignor!],
    })
    consumer.on(consumer.events.CRASH, ({ payload }) => (crash = payload.error.message))
    try {
      await consumer.connect()
      await consumer.subscribe({ topics: ['large'] })
      await consumer.run({ eachMessage: async () => {} })
      validSeconds = -300
      await until('refused credentials', () => assignor!.status().credentialsRefused)
      await until('a crash', () => crash !== '')
    } finally {
      await consumer.disconnect()
    }
    expect(crash).toContain('invalid_token')
    expect(lines).toContainEqual(expect.stringContaining('Authentication fails on new connections'))
  })

  test('rotating-password.js: a consumer goes on with a new password, where one that read it once crashes', async () => {
    const file = join(temporaryDirectory('password'), 'password')
    const setAtBroker = (password: string) => setScramPassword(kafka, 'SCRAM-SHA-512', 'rotating', password)
    writeFileSync(file, 'before\n')
    await setAtBroker('before')
    const podOf = (groupId: string, sasl: Sasl) => {
      const [assignor] = partitionAssigners()
      const consumer = clientOf(sasl).consumer({ groupId, partitionAssigners: [assignor!] })
      const pod = { consumer, isRefused: () => assignor!.status().credentialsRefused, read: 0, crashes: 0 }
      consumer.on(consumer.events.CRASH, () => pod.crashes++)
      return pod
    }
    const sasl = saslOf('rotating', file)
    const [rotating, fixed] = [podOf('rotating', sasl), podOf('fixed', { ...sasl })]
    try {
      for (const pod of [rotating, fixed]) {
        await pod.consumer.connect()
        await pod.consumer.subscribe({ topics: ['large'], fromBeginning: true })
        await pod.consumer.run({ eachMessage: async () => void pod.read++ })
        await until('that all records are read', () => pod.read >= values.length)
      }
      // The file changes after the broker, as when a Secret takes a moment to reach its pod.
      const updating = until('refused credentials', rotating.isRefused).then(() => writeFileSync(file, 'after\n'))
      await Promise.all([setAtBroker('after'), updating])
      await until('a crash with the old password', () => fixed.crashes > 0)
      await until('accepted credentials', () => !rotating.isRefused())
      const before = rotating.read
      rotating.consumer.seek({ topic: 'large', partition: 0, offset: '0' })
      await until('that all records are read again', () => rotating.read >= before + values.length)
      expect(rotating.crashes).toBe(0)
    } finally {
      await Promise.all([rotating, fixed].map(({ consumer }) => consumer.disconnect()))
    }
  })

  test.each(names)('%s: with wrong credentials, connect() rejects as with stock', async name => {
    async function errorOf(options: object) {
      const client = clientOf(mechanisms[name]!(false))
      const consumer = client.consumer({ groupId: 'refused', ...options })
      const error = await consumer.connect().catch(error => error)
      await consumer.disconnect()
      return [error.constructor, error.message]
    }
    expect(await errorOf({ partitionAssigners: partitionAssigners() })).toEqual(await errorOf({}))
  })
})
