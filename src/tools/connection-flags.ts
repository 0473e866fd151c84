import type { KafkaConfig, SASLOptions } from 'kafkajs'
import { parseSwitch } from '../support/option-checks'
import { integerFlag, invalidFlag, oneOf, UsageError } from './command'
import { isAddress, loadConfig } from './config-file'
import { readCertificates, readPrivateKey } from './pem'

const saslMechanisms = ['plain', 'scram-sha-256', 'scram-sha-512'] as const

/** The default of `--timeout`, which is that of kafkajs' `requestTimeout`. */
const defaultTimeoutMs = 30_000

/** The flags of all commands that connect to a cluster, in the format that `parseArgs` of node:util takes. */
export const connectionFlags = {
  group: { type: 'string' },
  config: { type: 'string' },
  brokers: { type: 'string' },
  ssl: { type: 'boolean' },
  'ssl-ca': { type: 'string' },
  'ssl-cert': { type: 'string' },
  'ssl-key': { type: 'string' },
  'sasl-mechanism': { type: 'string' },
  'sasl-username': { type: 'string' },
  'sasl-password': { type: 'string' },
  timeout: { type: 'string' },
} as const

export const connectionHelp = `Connection (a flag overrides --config, which overrides the variable in brackets):
  --config FILE             a CommonJS or ES module that exports the options of kafkajs' new Kafka(). Use it for
                            settings without a flag, such as IAM or OAuth
  --brokers host:port,…     bootstrap brokers; the default port is 9092 [KAFKA_BROKERS]
  --ssl                     use TLS; the next three flags imply it [KAFKA_SSL=true]
  --ssl-ca FILE             PEM of the CA that signed the brokers' certificates [KAFKA_SSL_CA]
  --ssl-cert FILE           PEM of the client's certificate [KAFKA_SSL_CERT]
  --ssl-key FILE            PEM of the client's private key [KAFKA_SSL_KEY]
  --sasl-mechanism NAME     ${saslMechanisms.join(', ')} [KAFKA_SASL_MECHANISM]
  --sasl-username NAME      [KAFKA_SASL_USERNAME]
  --sasl-password SECRET    prefer the variable, because other users can see a command line [KAFKA_SASL_PASSWORD]
  --timeout MS              how long to wait for the cluster; default: ${defaultTimeoutMs}. Not read from --config [KAFKA_TIMEOUT]
`

type Flag = keyof typeof connectionFlags
const variableOf = (flag: Flag) => `KAFKA_${flag.toUpperCase().replaceAll('-', '_')}`

/**
 * Returns a flag's value. If the flag is absent, returns the value of its environment variable, but only if the
 * `--config` module has no value (`configured`) for the same setting.
 */
type Given = (flag: Flag, configured?: unknown) => string | undefined

export interface ConnectionSettings {
  readonly groupId: string
  readonly timeoutMs: number
  /** The options for `new Kafka()`. */
  readonly client: KafkaConfig
}

/**
 * Reads the connection settings. The brokers, and each field of `ssl` and `sasl`, come from their flag if it is given,
 * else from the module of `--config`, else from the environment. Throws a UsageError that names the invalid flag.
 */
export async function connectionSettings(
  values: { [flag in Flag]?: string | boolean | undefined },
  env = process.env,
): Promise<ConnectionSettings> {
  if (!values.group) throw new UsageError('--group is missing')
  const variable = (flag: Flag) => env[variableOf(flag)] || undefined
  const given: Given = (flag, configured) =>
    values[flag]?.toString() ?? (configured === undefined || configured === null ? variable(flag) : undefined)
  const sourceOf = (flag: Flag) => (values[flag] === undefined ? variableOf(flag) : `--${flag}`)
  const timeout = given('timeout') ?? `${defaultTimeoutMs}`
  const timeoutMs = integerFlag(sourceOf('timeout'), 'milliseconds', timeout, 1, 9_999_999)
  const file = values.config === undefined ? {} : await loadConfig(String(values.config))
  const sasl = saslOf(given, file.sasl)
  const client = {
    clientId: 'kafkajs-sticky-assignor',
    connectionTimeout: timeoutMs / 6,
    requestTimeout: timeoutMs,
    ...file,
    brokers: brokersOf(given, file.brokers),
    ssl: await sslOf(given, sourceOf, file.ssl),
    ...(sasl && { sasl }),
    // A log level would not silence kafkajs, because the variable KAFKAJS_LOG_LEVEL overrides it.
    logCreator: () => () => {},
  }
  return { groupId: String(values.group), timeoutMs, client }
}

function brokersOf(given: Given, configured: KafkaConfig['brokers'] | undefined): KafkaConfig['brokers'] {
  const list = given('brokers', configured)
  if (list === undefined && configured) return configured
  const brokers = (list ?? '').split(',').flatMap(broker => broker.trim() || [])
  if (brokers.length === 0) throw new UsageError('--brokers is missing, and so is KAFKA_BROKERS')
  return brokers.map(withPort)
}

function withPort(broker: string): string {
  const address = broker.includes(':') ? broker : `${broker}:9092`
  if (!isAddress(address))
    throw invalidFlag('--brokers', 'host:port without a scheme or credentials, also in KAFKA_BROKERS')
  return address
}

/** @param sourceOf names the flag or the variable that a value has come from. */
async function sslOf(given: Given, sourceOf: (flag: Flag) => string, configured: KafkaConfig['ssl']) {
  const isOn = parseSwitch(given('ssl', configured))
  // Taking an unknown value for false would send the SASL password in clear text.
  if (isOn === null) throw invalidFlag('KAFKA_SSL', 'true or false')
  const ssl = typeof configured === 'object' ? { ...configured } : {}
  for (const field of ['ca', 'cert', 'key'] as const) {
    // If the `--config` module has `ssl: false`, treat every TLS field as configured. Otherwise an environment variable
    // such as KAFKA_SSL_CA would turn TLS on, although the module takes priority over the environment.
    const path = given(`ssl-${field}`, configured === false ? false : ssl[field])
    if (path === undefined) continue
    const name = sourceOf(`ssl-${field}`)
    ssl[field] = await (field === 'key' ? readPrivateKey(path, name, ssl.passphrase) : readCertificates(path, name))
  }
  if (!ssl.cert !== !ssl.key) throw new UsageError('--ssl-cert and --ssl-key must be given together')
  if (Object.keys(ssl).length > 0) return ssl
  return Boolean(configured) || isOn
}

function saslOf(given: Given, configured: KafkaConfig['sasl']): KafkaConfig['sasl'] {
  const sasl: Record<string, unknown> = { ...configured }
  for (const field of ['username', 'password'] as const) {
    const value = given(`sasl-${field}`, sasl[field])
    if (value !== undefined) sasl[field] = value
  }
  const name = given('sasl-mechanism', sasl.mechanism)?.toLowerCase()
  if (name === undefined && configured) return sasl as SASLOptions
  // Drop the module's `authenticationProvider`. kafkajs would run that provider instead of the mechanism in `name`.
  const { username, password, authenticationProvider: _, ...others } = sasl
  if (name === undefined && username === undefined && password === undefined) return undefined
  if (name === undefined || typeof username !== 'string' || typeof password !== 'string')
    throw new UsageError('--sasl-mechanism, --sasl-username and --sasl-password must be given together')
  return { ...others, mechanism: oneOf('--sasl-mechanism', saslMechanisms, name), username, password } as SASLOptions
}
