/** Starts brokers that require TLS and SASL PLAIN. They read a local certificate file, so they never run in containers. */
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type KafkaOptions, type RunningKafka, startKafka } from './kafka'
import { temporaryDirectory } from './watchdog'

/** The JDK's `keytool` creates the brokers' certificate, so tests of secured brokers are skipped without it. */
export const keytoolMissing = spawnSync('keytool', ['-help']).error !== undefined

export const passwords = { admin: 'admin-pw', operator: 'operator-pw', half: 'half-pw', nobody: 'nobody-pw' }

/** How long a SASL session lasts. kafkajs renews it 10 s early, so a client such as `inspect` has 6 s without a renewal. */
export const saslSessionMs = 16_000

/** Starts the brokers. The result's `credentials` are those of the user `admin`, and `ca` is the path of the certificate. */
export async function startSecuredKafka(options: KafkaOptions): Promise<RunningKafka & { ca: string }> {
  const directory = temporaryDirectory('secured')
  const ca = join(directory, 'ca.pem')
  const store = join(directory, 'broker.p12')
  makeCertificate(store, ca)
  const login = `org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="${passwords.admin}"`
  const users = Object.entries(passwords).map(([user, password]) => `user_${user}="${password}"`)
  const trust = { 'ssl.truststore.type': 'PEM', 'ssl.truststore.location': ca }
  const properties = {
    // kafka/process.ts always names the client listener PLAINTEXT. This mapping makes it use SASL_SSL all the same.
    'listener.security.protocol.map': 'PLAINTEXT:SASL_SSL,CONTROLLER:PLAINTEXT',
    'listener.name.plaintext.plain.sasl.jaas.config': `${login} ${users.join(' ')};`,
    'inter.broker.listener.name': 'PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'connections.max.reauth.ms': String(saslSessionMs),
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
      // kafkajs renews a SASL session this many ms before it expires. This value makes it renew after 4 s.
      reauthenticationThreshold: saslSessionMs - 4000,
    },
    javaCredentials: {
      'security.protocol': 'SASL_SSL',
      'sasl.mechanism': 'PLAIN',
      'sasl.jaas.config': `${login};`,
      ...trust,
    },
  }
}

/** Writes a new key pair into the keystore file `store`, and its self-signed certificate into the file `pem`. */
function makeCertificate(store: string, pem: string): void {
  const keytool = (...args: string[]) => {
    const { status, stdout, stderr } = spawnSync('keytool', [...args, '-keystore', store, '-storepass', 'changeit'])
    if (status !== 0) throw new Error(`keytool ${args[0]}: ${stdout}${stderr}`)
  }
  const names = ['-dname', 'CN=127.0.0.1', '-ext', 'SAN=IP:127.0.0.1']
  keytool('-genkeypair', '-alias', 'broker', '-keyalg', 'EC', '-storetype', 'PKCS12', '-validity', '2', ...names)
  keytool('-exportcert', '-rfc', '-alias', 'broker', '-file', pem)
}
