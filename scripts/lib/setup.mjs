// Sets up what the tests need besides npm packages: Chromium, Prometheus, Docker, Java and Maven. System packages are
// installed only when this runs as root on Debian. Elsewhere, the tests that need a missing program are skipped.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { output, root, run } from './run.mjs'

const has = command => output('sh', ['-c', `command -v ${command}`]) !== undefined
const mayInstall = process.getuid?.() === 0 && has('apt-get')

/**
 * Whether `setUp` installs everything that the tests need, so that no test may be skipped. False if this process cannot
 * install packages, or if the user has chosen where Kafka runs with KAFKA_BROKER or DOCKER_HOST.
 */
export const setsUpEverything = mayInstall && !process.env.KAFKA_BROKER && !process.env.DOCKER_HOST

export async function setUp() {
  if (!process.env.CHROMIUM && !['chromium', 'chromium-browser', 'google-chrome'].some(has))
    await install(['chromium', 'fonts-dejavu-core'], "the page's tests")
  await ensurePrometheus()
  if (setsUpEverything) {
    if ((await run('bash', ['.ci/engine/start.sh'])) !== 0) console.log('kafka: no engine, so brokers are processes')
    if (!has('javac')) await install(['openjdk-17-jdk-headless'], 'brokers and Java members')
    if (!has('mvn')) await install(['maven'], "fetching Kafka's jars")
    if (process.env.FULL && !has('docker-compose') && !output('docker', ['compose', 'version']))
      await install(['docker-compose'], 'the test of docker-compose.yml')
  }
  if (process.env.KAFKA_BROKER === 'process' || output('docker', ['info']) === undefined) return
  await ensureImage('KAFKA_IMAGE', 'apache/kafka:4.3.1', 'kafka')
  await ensureImage('NODE_IMAGE', 'node:20-bookworm-slim', 'node')
}

let updated
const updatePackageLists = () => (updated ??= run('apt-get', ['update', '-qq']))

async function install(packages, purpose) {
  if (!mayInstall) return console.log(`${packages[0]} is missing for ${purpose}`)
  console.log(`apt-get install ${packages.join(' ')}, for ${purpose}`)
  await updatePackageLists()
  const env = { DEBIAN_FRONTEND: 'noninteractive' }
  await run('apt-get', ['install', '-y', '-qq', '--no-install-recommends', ...packages], { env })
}

/** Downloads Debian's Prometheus package and unpacks it into `.cache/`. Installing the package would start a system service. */
async function ensurePrometheus() {
  const folder = '.cache/prometheus'
  if ([join(root, folder), ''].some(prefix => existsSync(`${prefix}/usr/bin/prometheus`)) || !has('apt-get')) return
  console.log(`apt-get download prometheus into ${folder}, for the test of the metrics`)
  if (mayInstall) await updatePackageLists()
  const unpack = 'apt-get download -qq prometheus && dpkg-deb -x prometheus_*.deb . && rm prometheus_*.deb'
  await run('sh', ['-c', `mkdir -p ${folder} && cd ${folder} && ${unpack}`])
}

/**
 * Sets the environment variable named `variable` to the image that tests should use: the `official` image if Docker has or
 * can pull it, and otherwise a substitute that .ci/images/build.sh builds.
 */
async function ensureImage(variable, official, kind) {
  if (process.env[variable]) return console.log(`${kind} image: ${process.env[variable]}, because ${variable} says so`)
  const isPresent = output('docker', ['image', 'inspect', official]) !== undefined
  if (isPresent || output('docker', ['pull', official], { timeout: 600_000 }) !== undefined) {
    process.env[variable] = official
    return console.log(`${kind} image: ${official}`)
  }
  const standIn = `localhost/${official.split('/').at(-1).split('-')[0]}`
  console.log(`${kind} image: a stand-in, ${standIn}, because ${official} is not here and cannot be pulled`)
  if ((await run('bash', ['.ci/images/build.sh', kind])) === 0) process.env[variable] = standIn
}
