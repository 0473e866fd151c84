// Sets up what the tests need besides npm packages: Chromium, Prometheus, PostgreSQL, Docker, Java and Maven. System
// packages are installed only when this runs as root on Debian, and without `--no-system-setup`. Otherwise, the tests
// that need a missing program are skipped.
import { readFileSync } from 'node:fs'
import { delimiter, dirname } from 'node:path'
import { cached } from '../test/support/cache'
import { engine, kafkaImage } from '../test/support/kafka'
import { installNodeRelease, nodeImage } from '../test/support/node-releases'
import { findChromium, findPostgres, findPrometheus, javacProblem, mavenProblem } from '../test/support/tools'
import { output, run } from './run'

const has = (command: string) => output('sh', ['-c', `command -v ${command}`]) !== undefined
const hasEngine = () => output('docker', ['info']) !== undefined
const mayInstall = process.getuid?.() === 0 && has('apt-get') && !process.argv.includes('--no-system-setup')

/**
 * Whether `setUp` installs everything that the tests need, so that no test may be skipped. False if this process may not
 * install packages, or if the user has chosen where Kafka runs with STICKY_TEST_BROKER or DOCKER_HOST.
 */
export const setsUpEverything = mayInstall && !process.env.STICKY_TEST_BROKER && !process.env.DOCKER_HOST

export async function setUp() {
  const missing = findChromium() || process.env.CHROMIUM ? [] : ['chromium', 'fonts-dejavu-core']
  const needsEngine = setsUpEverything && !hasEngine()
  if (needsEngine && !has('dockerd')) missing.push('docker.io', 'iptables')
  if (setsUpEverything) {
    if (javacProblem()) missing.push('openjdk-17-jdk-headless')
    if (mavenProblem()) missing.push('maven')
    if (process.env.FULL && !has('docker-compose') && !output('docker', ['compose', 'version']))
      missing.push('docker-compose')
  }
  if (mayInstall) announce(missing, needsEngine)
  if (missing.length > 0) await install(missing)
  await Promise.all([ensurePrometheus(), ensurePostgres(), needsEngine && startEngine()])
  if (
    process.env.STICKY_TEST_BROKER === 'process' ||
    !(await engine()
      .docker()
      .catch(() => false))
  )
    return
  await Promise.all([ensureImage('KAFKA_IMAGE', kafkaImage, 'kafka'), ensureImage('NODE_IMAGE', nodeImage, 'node')])
}

/** Says what is about to change outside the clone. */
function announce(packages: string[], needsEngine: boolean) {
  const changes = [
    (packages.length > 0 || !findPrometheus() || !findPostgres()) && "update apt's package lists",
    packages.length > 0 && `install the system packages ${packages.join(', ')}`,
    needsEngine && 'start Docker, and stop it at the end',
  ].filter(Boolean)
  if (changes.length === 0) return
  console.log(`As root, this run will:\n${changes.map(change => `  - ${change}`).join('\n')}`)
  console.log('`npm run verify -- --no-system-setup` does none of that, and skips the tests whose tools are missing.')
}

/** Starts Docker for as long as this process runs. */
async function startEngine() {
  if ((await run('bash', ['.ci/engine/start.sh'])) !== 0)
    return console.log('kafka: no engine, so brokers are processes')
  const pid = readFileSync('/var/run/docker.pid', 'utf8').trim()
  process.once('exit', () => output('sh', ['-c', `kill ${pid}; while [ -e /var/run/docker.pid ]; do sleep 0.1; done`]))
}

let updated: Promise<number> | undefined
const updatePackageLists = () => (updated ??= run('apt-get', ['update', '-qq']))

async function install(packages: string[]) {
  // Without `mayInstall`, only the browser is looked for.
  if (!mayInstall) return console.log('Some tests need Chromium or Chrome. If you have one, set CHROMIUM to its path.')
  await updatePackageLists()
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' }
  await run('apt-get', ['install', '-y', '-qq', '--no-install-recommends', ...packages], { env })
}

/** Downloads Debian packages and unpacks them into `.cache/NAME`. Installing them would start a system service. */
async function unpack(name: string, listPackages: () => string[]) {
  if (!has('apt-get')) return
  if (mayInstall) await updatePackageLists()
  const script = 'cd "$0" && apt-get download -qq "$@" && for f in *.deb; do dpkg-deb -x $f . && rm $f || exit; done'
  await cached(name, async folder => {
    const packages = listPackages()
    console.log(`apt-get download ${packages.join(' ')}`)
    if ((await run('sh', ['-c', script, folder, ...packages])) !== 0) throw new Error('the download has failed')
  }).catch(error => console.log(`Some tests need ${name}, but ${error.message}`))
}

async function ensurePrometheus() {
  if (findPrometheus()) return
  // Some distributions have promtool in a package of its own.
  await unpack('prometheus', () => ['prometheus', ...(output('apt-cache', ['show', 'promtool']) ? ['promtool'] : [])])
}

async function ensurePostgres() {
  if (findPostgres()) return
  await unpack('postgresql', () => {
    // The server, and the libraries that this machine lacks. LLVM and Z3 are large, and only needed for JIT.
    const simulation = ['install', '--simulate', '--no-install-recommends', 'postgresql']
    const plan = output('apt-get', simulation, { timeout: 300_000 }) ?? ''
    return plan.match(/(?<=^Inst )(postgresql-\d+|lib(?!llvm|z3)\S+)(?= \()/gm) ?? []
  })
}

type Image = Record<'official' | 'standIn', string>

/**
 * Sets the environment variable named `variable` to the image that tests should use: the `official` image if Docker has
 * or can pull it, and otherwise a substitute that .ci/images/build.sh builds.
 */
async function ensureImage(variable: string, { official, standIn }: Image, kind: 'kafka' | 'node') {
  if (process.env[variable]) return console.log(`${kind} image: ${process.env[variable]}, because ${variable} says so`)
  const found = await engine().findImage([official])
  if (found) {
    process.env[variable] = found
    return console.log(`${kind} image: ${found}`)
  }
  console.log(`${kind} image: a stand-in, ${standIn}, because ${official} is not here and cannot be pulled`)
  // The stand-in gets the `node` on PATH, which has to be the version that the image's name says.
  const node = kind === 'node' ? await installNodeRelease(nodeImage.release) : process.execPath
  const env = { ...process.env, PATH: [dirname(node), process.env.PATH].join(delimiter) }
  if ((await run('bash', ['.ci/images/build.sh', kind, standIn], { env })) === 0) process.env[variable] = standIn
}
