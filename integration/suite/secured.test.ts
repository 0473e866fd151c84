/** Tests consumers, `inspect` and `check` on a broker that requires TLS, SASL, ACLs and frequent reauthentication. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import { AclOperationTypes, AclPermissionTypes, AclResourceTypes, ResourcePatternTypes } from 'kafkajs'
import type { Report } from '../../src/tools/inspect/report'
import { GroupDriver } from '../../test/support/driver'
import { groupFlags, runCommand } from '../../test/support/inspect'
import type { RunningKafka } from '../../test/support/kafka'
import { fewThreads } from '../../test/support/kafka/properties'
import { passwords, saslSessionMs, startSecuredKafka } from '../../test/support/secured'
import { createTopics } from '../../test/support/topics'
import { until } from '../../test/support/wait'
import { temporaryDirectory } from '../../test/support/watchdog'
import { allWork, verdictsOf } from './check/command'

type User = keyof typeof passwords

const properties = {
  ...fewThreads,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  // The broker connects to the controller without authenticating, as user ANONYMOUS, which thus needs all permissions.
  'super.users': 'User:admin;User:ANONYMOUS',
}

describe('TLS, SASL and ACLs (needs Java and OpenSSL)', () => {
  let kafka: RunningKafka & { ca: string }
  let group: GroupDriver

  beforeAll(async () => {
    kafka = await startSecuredKafka({ properties })
    group = await GroupDriver.start(kafka, { topics: { orders: 4, audit: 2 }, events: ['HEARTBEAT'] })
    await allow('operator', 'DESCRIBE', ['GROUP', group.groupId], ['TOPIC', 'orders'], ['TOPIC', 'audit'])
    await allow('half', 'DESCRIBE', ['GROUP', group.groupId])
    await allow('reader', 'READ', ['GROUP', 'trial'], ['GROUP', 'hidden'], ['TOPIC', 'orders'])
    await group.add('a')
    await group.settled()
  })
  afterAll(async () => {
    await group?.close()
    await kafka?.remove()
  })

  /** Creates ACLs that allow `user` the operation on the resources, and waits until the broker has applied them. */
  async function allow(user: User, operation: 'DESCRIBE' | 'READ', ...resources: ['GROUP' | 'TOPIC', string][]) {
    const acl = resources.map(([type, resourceName]) => ({
      resourceType: AclResourceTypes[type],
      resourceName,
      resourcePatternType: ResourcePatternTypes.LITERAL,
      principal: `User:${user}`,
      host: '*',
      operation: AclOperationTypes[operation],
      permissionType: AclPermissionTypes.ALLOW,
    }))
    const { admin } = group
    await admin.createAcls({ acl })
    await until('that the ACLs are known', async () => (await admin.describeAcls(acl[0]!)).resources.length > 0)
  }

  /** Runs `inspect` with the credentials of `user` in environment variables. `changes` overrides some of them. */
  const inspectAs = (user: User, changes: NodeJS.ProcessEnv = {}, ...flags: string[]) =>
    runCommand(['inspect', ...groupFlags(group), ...flags], {
      KAFKA_SSL_CA: kafka.ca,
      KAFKA_SASL_MECHANISM: 'PLAIN',
      KAFKA_SASL_USERNAME: user,
      KAFKA_SASL_PASSWORD: passwords[user],
      ...changes,
    })

  test('inspect: DESCRIBE on group and topics shows everything, with credentials in flags or the environment', async () => {
    const { status, stdout } = await inspectAs('operator', {}, '--format', 'json', '--add', '1')
    expect(status).toBe(0)
    const members = [{ assigned: { audit: [0, 1], orders: [0, 1, 2, 3] } }]
    expect(JSON.parse(stdout)).toMatchObject({
      group: { topics: { audit: 2, orders: 4 }, members, notes: [] },
      whatIf: { answer: { minimumMoves: 3 } },
    })
    const none = { KAFKA_SSL_CA: '', KAFKA_SASL_MECHANISM: '', KAFKA_SASL_USERNAME: '', KAFKA_SASL_PASSWORD: '' }
    const sasl = ['--sasl-mechanism', 'plain', '--sasl-username', 'operator', '--sasl-password', passwords.operator]
    expect(await inspectAs('operator', none, '--ssl-ca', kafka.ca, ...sasl)).toMatchObject({ status: 0, stderr: '' })
  })

  test('inspect: with DESCRIBE on the group only, notes say what could not be read', async () => {
    const { status, stdout } = await inspectAs('half', {}, '--format', 'json')
    expect(status).toBe(0)
    const shown = (JSON.parse(stdout) as Report).group!
    expect(shown.topics).toEqual({ audit: 2, orders: 4 })
    expect(shown.lag).toBeNull()
    expect(shown.notes).toContain(
      'topic orders: TOPIC_AUTHORIZATION_FAILED; its partition count is taken from the assignments',
    )
  })

  test.each<[string, User, NodeJS.ProcessEnv, RegExp]>([
    ['no permission', 'nobody', {}, /no permission to DESCRIBE group "/],
    ['a wrong password', 'operator', { KAFKA_SASL_PASSWORD: 'guess' }, /the SASL authentication has failed/],
    ['an unsupported mechanism', 'operator', { KAFKA_SASL_MECHANISM: 'scram-sha-256' }, /UNSUPPORTED_SASL_MECHANISM/],
    ['no TLS', 'operator', { KAFKA_SSL_CA: '' }, /closed the connection: does this port want TLS or SASL\?/],
    [
      'an unknown certificate authority',
      'operator',
      { KAFKA_SSL_CA: '', KAFKA_SSL: 'true' },
      /its certificate is not accepted \(DEPTH_ZERO_SELF_SIGNED_CERT\)/,
    ],
  ])('inspect: %s gives one error line and exit status 1', async (_, user, env, message) => {
    const { status, stdout, stderr } = await inspectAs(user, env)
    expect({ status, stdout }).toEqual({ status: 1, stdout: '' })
    expect(stderr).toMatch(message)
    expect(stderr.trimEnd().split('\n')).toHaveLength(1)
  })

  /** Runs `check` with a `--config` module that has the credentials of `user`. */
  function checkAs(user: User, flags: string, password = passwords[user]) {
    const config = join(temporaryDirectory('config'), 'kafka.cjs')
    const sasl = { mechanism: 'plain', username: user, password }
    writeFileSync(
      config,
      `module.exports = ${JSON.stringify({ ...kafka.credentials, brokers: kafka.brokers, sasl, reauthenticationThreshold: undefined })}`,
    )
    return runCommand(['check', '--config', config, ...flags.split(' ')], { KAFKAJS_LOG_LEVEL: 'debug' })
  }

  test('check: the permissions of a consumer are enough, and it says that it may not delete its group', async () => {
    const { status, stdout, stderr } = await checkAs('reader', '--topic orders --group trial')
    expect({ status, stderr, verdicts: verdictsOf(stdout) }).toEqual({ status: 0, stderr: '', verdicts: allWork })
    expect(stdout).toContain('The group was not deleted: the broker answered GROUP_AUTHORIZATION_FAILED')
    expect(stdout).not.toContain('reader')
  })

  test('check: without Read on the topic it fails, whether or not the topic has records', async () => {
    await createTopics(group.admin, { unwritten: 4 })
    await allow('operator', 'DESCRIBE', ['TOPIC', 'unwritten'])
    await allow('operator', 'READ', ['GROUP', 'unread'])
    for (const topic of ['orders', 'unwritten']) {
      const stderr = `check: no permission to READ topic "${topic}"\n`
      expect(await checkAs('operator', `--topic ${topic} --group unread`)).toMatchObject({ status: 1, stderr })
    }
  })

  test('check: a group keeps the offsets that the user cannot see', async () => {
    const partitions = [{ partition: 0, offset: '1' }]
    await group.admin.setOffsets({ groupId: 'hidden', topic: 'audit', partitions })
    const { stdout } = await checkAs('reader', '--topic orders --group hidden')
    expect(stdout).toContain('The group was not deleted, because it existed before')
    const [kept] = await group.admin.fetchOffsets({ groupId: 'hidden', topics: ['audit'] })
    expect(kept!.partitions).toContainEqual(expect.objectContaining(partitions[0]!))
  })

  test.each<[string, string, string | undefined, RegExp]>([
    ['a denied topic', '--topic audit --group trial', undefined, /no permission to DESCRIBE topic "audit"/],
    ['a denied random group', '--topic orders', undefined, /give one with --group.*GROUP_AUTHORIZATION_FAILED/],
    ['a group that it may not look at', '--topic orders --group other', undefined, /is in use, so it is left alone/],
    ['a wrong password', '--topic orders', 'guess', /the SASL authentication has failed/],
  ])('check: %s gives one error line and exit status 1', async (_, flags, password, message) => {
    const { status, stdout, stderr } = await checkAs('reader', flags, password)
    expect({ status, verdicts: verdictsOf(stdout) }).toEqual({ status: 1, verdicts: {} })
    expect(stderr.trimEnd().split('\n')).toEqual([expect.stringMatching(message)])
  })

  test('a member stays in its generation while its connections authenticate again', async () => {
    const a = group.member('a')
    const { at } = a.joins.at(-1)!
    await until('a heartbeat after the SASL session has expired', () => a.events.at(-1)!.at > at + saslSessionMs + 4000)
    const generations = a.events.filter(beat => beat.at > at).map(({ payload }) => payload.groupGenerationId)
    expect(new Set(generations).size).toBe(1)
    await group.visit()
  })
})
