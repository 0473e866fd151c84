/** Brokers that require TLS and SASL PLAIN. They run as processes, since their certificate is a local file. */
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type KafkaOptions, type RunningKafka, startKafka } from './kafka'
import { temporaryDirectory } from './watchdog'

/** The JDK's keytool makes the certificate. */
export const keytoolMissing = spawnSync('keytool', ['-help']).error !== undefined

export const passwords = { admin: 'admin-pw', operator: 'operator-pw', half: 'half-pw', nobody: 'nobody-pw' }

/**
 * The broker closes a connection that sends a request later than this without having authenticated again. By default
 * kafkajs authenticates again ten seconds earlier, and a run of `inspect` must have finished by then.
 */
export const lifetimeMs = 16_000

/** The returned Kafka has the credentials of the user `admin`. `ca` is the path of the brokers' certificate. */
export async function startSecuredKafka(options: KafkaOptions): Promise<RunningKafka & { ca: string }> {
  const directory = temporaryDirectory('secured')
  const ca = join(directory, 'ca.pem')
  const store = join(directory, 'broker.p12')
  makeCertificate(store, ca)
  const login = `org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="${passwords.admin}"`
  const users = Object.entries(passwords).map(([user, password]) => `user_${user}="${password}"`)
  const trust = { 'ssl.truststore.type': 'PEM', 'ssl.truststore.location': ca }
  const properties = {
    // PLAINTEXT is only the name of the listener for clients.
    'listener.security.protocol.map': 'PLAINTEXT:SASL_SSL,CONTROLLER:PLAINTEXT',
    'listener.name.plaintext.plain.sasl.jaas.config': `${login} ${users.join(' ')};`,
    'inter.broker.listener.name': 'PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'connections.max.reauth.ms': String(lifetimeMs),
    'ssl.keystore.type': 'PKCS12',
    'ssl.keystore.location': store,
    'ssl.keystore.password': 'changeit',
    ...trust,
    ...options.properties,
  }
  const kafka = await startKafka(
    { ...options, properties },
    { kind: 'process', why: 'its certificate is a local file' },
  )
  return {
    ...kafka,
    ca,
    credentials: {
      ssl: { ca: readFileSync(ca, 'utf8') },
      sasl: { mechanism: 'plain', username: 'admin', password: passwords.admin },
      // Clients authenticate again every four seconds.
      reauthenticationThreshold: lifetimeMs - 4000,
    },
    javaCredentials: {
      'security.protocol': 'SASL_SSL',
      'sasl.mechanism': 'PLAIN',
      'sasl.jaas.config': `${login};`,
      ...trust,
    },
  }
}

/** A key pair in a keystore, and its self-signed certificate. */
function makeCertificate(store: string, pem: string): void {
  const keytool = (...args: string[]) => {
    const { status, stdout, stderr } = spawnSync('keytool', [...args, '-keystore', store, '-storepass', 'changeit'])
    if (status !== 0) throw new Error(`keytool ${args[0]}: ${stdout}${stderr}`)
  }
  const names = ['-dname', 'CN=127.0.0.1', '-ext', 'SAN=IP:127.0.0.1']
  keytool('-genkeypair', '-alias', 'broker', '-keyalg', 'EC', '-storetype', 'PKCS12', '-validity', '2', ...names)
  keytool('-exportcert', '-rfc', '-alias', 'broker', '-file', pem)
}
