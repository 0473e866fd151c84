/** Starts brokers that require TLS and SASL PLAIN. They read a local certificate, so they never run in containers. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { run } from './cache'
import { type KafkaOptions, type RunningKafka, startKafka } from './kafka'
import { fetchJars, shortLivedJvm } from './kafka/java'
import { temporaryDirectory } from './watchdog'

export const passwords = {
  admin: 'admin-pw',
  operator: 'operator-pw',
  half: 'half-pw',
  reader: 'reader-pw',
  nobody: 'nobody-pw',
}

/** How long a SASL session lasts. kafkajs renews it 10 s early, so a client like `inspect` has 6 s without renewal. */
export const saslSessionMs = 16_000

/** Starts the brokers. The result's `credentials` are those of user `admin`, and `ca` is the certificate's path. */
export async function startSecuredKafka(options: KafkaOptions): Promise<RunningKafka & { ca: string }> {
  const directory = temporaryDirectory('secured')
  const [ca, key] = [join(directory, 'ca.pem'), join(directory, 'key.pem')]
  const names = ['-subj', '/CN=127.0.0.1', '-addext', 'subjectAltName=IP:127.0.0.1']
  await run('openssl', ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-keyout', key, '-out', ca, ...names])
  const oneLine = (file: string) => readFileSync(file, 'utf8').replaceAll('\n', ' ')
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
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.key': oneLine(key),
    'ssl.keystore.certificate.chain': oneLine(ca),
    ...trust,
    ...options.properties,
  }
  const kafka = await startKafka({ ...options, properties, asProcesses: true })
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

/** Uses Kafka's own tool, because kafkajs lacks the request. */
export async function setScramPassword(kafka: RunningKafka, mechanism: string, user: string, password: string) {
  const config = join(temporaryDirectory('admin'), 'admin.properties')
  const lines = Object.entries(kafka.javaCredentials!).map(entry => `${entry.join('=')}\n`)
  writeFileSync(config, lines.join(''))
  await run('java', [
    ...[...shortLivedJvm, '-cp', `${await fetchJars()}/*`, 'kafka.admin.ConfigCommand'],
    ...['--bootstrap-server', kafka.brokers[0]!, '--command-config', config],
    ...['--alter', '--user', user, '--add-config', `${mechanism}=[password=${password}]`],
  ])
}
