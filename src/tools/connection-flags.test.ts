import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { temporaryDirectory } from '../../test/support/watchdog'
import { connectionSettings } from './connection-flags'
import { fileWith, certificate as pem, privateKey } from './testing/files'
import { run } from './testing/run'

test('reads connection settings from flags, and missing ones from the environment', async () => {
  const flags = { group: 'g', brokers: 'a:9093, b', ssl: true, 'sasl-mechanism': 'SCRAM-SHA-512', 'sasl-username': 'u' }
  const env = { KAFKA_BROKERS: 'c:1', KAFKA_SASL_PASSWORD: 'p', KAFKA_TIMEOUT: '7' }
  const sasl = { mechanism: 'scram-sha-512', username: 'u', password: 'p' }
  const client = { brokers: ['a:9093', 'b:9092'], ssl: true, sasl }
  expect(await connectionSettings(flags, env)).toMatchObject({ groupId: 'g', client, timeoutMs: 7 })
})

const file = fileWith(pem)
const identity = { cert: pem, key: privateKey }

test.each([
  [{ KAFKA_SSL: '1' }, true],
  [{ KAFKA_SSL: 'true\n' }, true],
  [{ KAFKA_SSL: 'false' }, false],
  [{ KAFKA_SSL: ' Off ' }, false],
  [{ KAFKA_SSL_CA: file }, { ca: pem }],
  [{ KAFKA_SSL_CERT: file, KAFKA_SSL_KEY: fileWith(privateKey) }, identity],
])('reads TLS settings from %j', async (env, ssl) => {
  expect((await connectionSettings({ group: 'g', brokers: 'a' }, env)).client.ssl).toEqual(ssl)
})

test('a certificate needs its key', async () => {
  const settings = connectionSettings({ group: 'g', brokers: 'a', 'ssl-cert': file }, {})
  await expect(settings).rejects.toThrow('--ssl-cert and --ssl-key must be given together')
})

test.each(['KAFKA_SSL_CA', 'KAFKA_TIMEOUT'])('an invalid %s is named, and not its flag', async name => {
  await expect(connectionSettings({ group: 'g', brokers: 'a' }, { [name]: 'none' })).rejects.toThrow(`${name}: `)
})

test.each(['require', '"true"', 'SASL_SSL'])('KAFKA_SSL=%s is rejected instead of turning TLS off', async KAFKA_SSL => {
  const settings = connectionSettings({ group: 'g', brokers: 'a' }, { KAFKA_SSL })
  await expect(settings).rejects.toThrow(/^KAFKA_SSL: expected true or false$/)
})

const folder = temporaryDirectory('config')
let files = 0

function moduleWith(source: string, extension = 'cjs'): string {
  const path = join(folder, `${files++}.${extension}`)
  writeFileSync(path, source)
  return path
}

// jest cannot load ES modules, so the integration test check.test.ts tries those.
test.each([
  "module.exports = { brokers: ['a:1'], clientId: 'mine' }",
  "exports.default = { brokers: ['a:1'], clientId: 'mine' }",
  "module.exports = Promise.resolve({ brokers: ['a:1'], clientId: 'mine' })",
])('--config takes the options from: %s', async source => {
  const { client } = await connectionSettings({ group: 'g', config: moduleWith(source) }, {})
  expect(client).toMatchObject({ brokers: ['a:1'], clientId: 'mine' })
})

test('flags come before --config, and that before the environment', async () => {
  const config = moduleWith("module.exports = { brokers: ['file:1'], sasl: { mechanism: 'oauthbearer' } }")
  const env = { KAFKA_BROKERS: 'env:1', KAFKA_SSL: 'true', KAFKA_SASL_PASSWORD: 'p' }
  const read = async (flags: object) => (await connectionSettings({ group: 'g', config, ...flags }, env)).client
  expect(await read({})).toMatchObject({ brokers: ['file:1'], ssl: true })
  expect((await read({})).sasl).toEqual({ mechanism: 'oauthbearer', password: 'p' })
  expect(await read({ brokers: 'flag:1', 'sasl-mechanism': 'plain', 'sasl-username': 'u' })).toMatchObject({
    brokers: ['flag:1'],
    sasl: { mechanism: 'plain', username: 'u', password: 'p' },
  })
})

const ssl = { ca: 'own CA', cert: 'own cert', key: 'own key', servername: 'kafka' }
const sasl = { mechanism: 'scram-sha-512', username: 'own name', password: 'own password' }

async function clientWith(options: object, flags: object, env = {}) {
  const config = moduleWith(`module.exports = ${JSON.stringify(options)}`)
  return (await connectionSettings({ group: 'g', brokers: 'a', config, ...flags }, env)).client
}

test.each([
  [{ ssl: true }, {}],
  [{ 'ssl-ca': file }, { ssl: { ...ssl, ca: pem } }],
  [{ 'ssl-cert': file }, { ssl: { ...ssl, cert: pem } }],
  [{ 'sasl-password': 'p' }, { sasl: { ...sasl, password: 'p' } }],
  [{ 'sasl-username': 'u' }, { sasl: { ...sasl, username: 'u' } }],
  [{ 'sasl-mechanism': 'plain' }, { sasl: { ...sasl, mechanism: 'plain' } }],
])('%j beside --config keeps the rest of its TLS and SASL settings', async (flags, changed) => {
  const env = { KAFKA_SSL_CA: 'no such file', KAFKA_SASL_MECHANISM: 'other', KAFKA_SASL_PASSWORD: 'other' }
  const client = await clientWith({ ssl, sasl }, flags, env)
  expect({ ssl: client.ssl, sasl: client.sasl }).toEqual({ ssl, sasl, ...changed })
})

test('the environment gives the CA and the password that --config leaves out', async () => {
  const options = { ssl: true, sasl: { ...sasl, password: undefined } }
  const client = await clientWith(options, {}, { KAFKA_SSL_CA: file, KAFKA_SASL_PASSWORD: 'p' })
  expect(client).toMatchObject({ ssl: { ca: pem }, sasl: { ...sasl, password: 'p' } })
})

test('only a flag turns on TLS that --config has turned off', async () => {
  expect((await clientWith({ ssl: false }, {}, { KAFKA_SSL: 'true', KAFKA_SSL_CA: file })).ssl).toBe(false)
  expect((await clientWith({ ssl: false }, { ssl: true })).ssl).toBe(true)
  expect((await clientWith({ ssl: false }, { 'ssl-ca': file })).ssl).toEqual({ ca: pem })
})

test('--sasl-mechanism is not overruled by the authenticationProvider of --config', async () => {
  const options = { sasl: { ...sasl, mechanism: 'AWS_MSK_IAM', authenticationProvider: 'own' } }
  expect((await clientWith(options, {})).sasl).toEqual(options.sasl)
  expect((await clientWith(options, { 'sasl-mechanism': 'plain' })).sasl).toEqual({ ...sasl, mechanism: 'plain' })
})

test.each([
  ['module.exports = { password: hunter2 }', 'cannot be loaded: it throws'],
  ["module.exports = { password: 'a' hunter2 }", 'cannot be loaded: it throws'],
  ["module.exports = Promise.reject('hunter2')", 'cannot be loaded: it throws'],
  ["require('no-such-signer')", 'MODULE_NOT_FOUND'],
  ["module.exports = 'hunter2'", 'expected it to export the options of new Kafka()'],
  ["module.exports = () => ({ brokers: ['a:1'] })", 'expected it to export the options of new Kafka()'],
  ["exports.options = { brokers: ['a:1'] }", 'expected it to export the options of new Kafka()'],
  ["exports.brokers = ['user:hunter2@a:1']", 'brokers: expected a list of "host:port"'],
  ["exports.sasl = { password: 'hunter2' }", 'sasl: expected an object with a mechanism'],
  ['exports.ssl = true', '--brokers is missing'],
])('a bad --config gives exit status 2, and is not quoted: %s', async (source, message) => {
  const result = await run(`inspect --group g --config ${moduleWith(source)}`)
  expect(result).toEqual({ status: 2, stdout: '', stderr: expect.stringContaining(message) })
  expect(result.stderr).not.toContain('hunter2')
})

test.each([
  ['in UTF-16', () => fileWith(Buffer.from("\ufeffexports.brokers = ['a:1']", 'utf16le')), 'not as UTF-16 or ANSI'],
  ['in Windows-1252', () => fileWith(Buffer.from("exports.sasl = { password: 'ü' }", 'latin1')), 'not UTF-8 text'],
  ['that is endless', () => '/dev/zero', 'expected a file'],
])('a --config %s is refused for that reason', async (_, config, message) => {
  const result = await run(`inspect --group g --config ${config()}`)
  expect(result).toMatchObject({ status: 2, stderr: expect.stringContaining(message) })
})

test.each([
  "exports.brokers = () => { throw new Error('hunter2') }",
  "exports.brokers = () => ['hunter2@a:1']; exports.socketFactory = () => { throw new Error('hunter2') }",
])('a function of --config that fails is quoted by no command: %s', async source => {
  for (const command of ['check --topic t', 'inspect --format json', 'leave --instance i']) {
    const { status, stdout, stderr } = await run(`${command} --group g --config ${moduleWith(source)}`)
    expect(status).toBe(1)
    expect(stdout + stderr).not.toContain('hunter2')
  }
})

describe.each(['check --topic t', 'inspect --format json', 'leave --instance i', 'lab'])('%s', command => {
  test.each([
    ['--sasl-password my hunter2', 'unexpected argument after --sasl-password'],
    ['--sasl-password my --hunter2', 'unknown option after --sasl-password'],
    ['--sasl-password -hunter2', 'write --sasl-password=VALUE'],
    ['--sasl-password:hunter2', 'unknown option after --brokers'],
    ['--password=hunter2', 'unknown option --password\n'],
    ['--password hunter2', 'unknown option --password\n'],
    ['--sasl-passwordhunter', 'unknown option after --brokers'],
    ['--sasl-password my --hunter', 'unknown option after --sasl-password'],
    ['-phunter', 'unknown option after --brokers'],
    ['-- hunter2', 'unexpected argument'],
    ['--ssl=hunter2', '--ssl: expected no value'],
    ['--brokers sasl://user:hunter2@a:1', '--brokers: expected'],
    ['--brokers hunter2@a:1', '--brokers: expected'],
    ['--config {"password":"hunter2"}', '--config: no such file'],
    ['--sasl-mechanism hunter2 --sasl-username u --sasl-password plain', '--sasl-mechanism: expected'],
  ])('rejects %s without repeating it', async (flags, message) => {
    const result = await run(`${command} --group g --brokers a ${flags}`)
    expect(result).toEqual({ status: 2, stdout: '', stderr: expect.stringContaining(message) })
    expect(result.stderr).not.toContain('hunter')
  })
})

test.each(['check --topic t', 'inspect', 'leave --instance i', 'lab'])('%s takes --config', async command => {
  const stderr = expect.stringContaining('--config: no such file')
  expect(await run(`${command} --group g --config none.js`)).toMatchObject({ status: 2, stderr })
})
