// Sets up what `demo`, `kafka` and the tests need besides npm packages. The system changes only if this runs as root
// with apt, and without `--no-system-setup`. Nobody is asked for a password.
import { startSharedKafka } from '../../test/support/global-setup'
import { type KafkaOptions, type RunningKafka, startKafka } from '../../test/support/kafka'
import { NoBroker } from '../../test/support/kafka/types'
import { aptPackages, type Installable, knownToApt } from '../../test/support/packages'
import { buildJavaMember } from '../../test/support/suite-setup'
import { isMissing, javaProblem, lookFor, mavenProblem, type Program, recordAttempt } from '../../test/support/tools'
import { announce, install, mayChangeSystem, packagesAddedBy, unpack, updatePackageLists } from './apt'
import { buildStandIn, isDockerInstalled, lacksEngine, startEngine } from './docker'

export { setupOptions } from './apt'

/**
 * Starts the broker of `demo` or `kafka`. Installs nothing but Java and Maven, and those only if no container works.
 * @throws what `startKafka` throws.
 */
export const startBroker = (options?: KafkaOptions) => startKafka({ ...options, announce: true, installJava })

async function installJava(): Promise<void> {
  if (!mayChangeSystem || !(javaProblem() ?? mavenProblem())) return
  announce('install Java and Maven with apt-get, as far as they are missing')
  await updatePackageLists()
  await install(aptPackages.Java())
}

/**
 * Starts the broker that the tests of `verify` share, and installs only what that broker and the containers need.
 * Returns undefined if no broker can run. Afterwards, tools.ts knows what is still missing.
 */
export async function setUpVerify(): Promise<RunningKafka | undefined> {
  if (mayChangeSystem) await setUpSystem([], { needsLists: false })
  return startSharedKafka({
    installJava,
    async buildStandIn(image) {
      // Kafka's stand-in is made of this machine's Java.
      if (image.kind === 'kafka') await installJava()
      await buildStandIn(image)
    },
  }).catch(goOnWithoutBroker)
}

/** Like `setUpVerify`, but also gets the further tools of `test:suite`, or with `isFull` those of `test:full`. */
export async function setUpSuite({ isFull }: { isFull: boolean }): Promise<RunningKafka | undefined> {
  const programs: Program[] = ['Java', 'OpenSSL', 'Git']
  if (!process.env.CHROMIUM) programs.push('Chromium')
  if (isFull) programs.push('Compose')
  const missingPrograms = programs.filter(isMissing)
  const missingServers = servers.filter(({ tool }) => isMissing(tool))
  if (mayChangeSystem) await setUpSystem(missingPrograms, { needsLists: missingServers.length > 0 })
  const kafka = await startSharedKafka({ buildStandIn }).catch(goOnWithoutBroker)
  if (kafka) await buildJavaMember()
  for (const { tool, packages } of missingServers) {
    await unpack(tool.toLowerCase(), packages())
    lookFor(tool)
  }
  return kafka
}

/** The programs that are unpacked instead of installed. */
const servers: { tool: Program; packages(): string[] }[] = [
  { tool: 'Prometheus', packages: () => knownToApt('prometheus', 'promtool') },
  {
    tool: 'PostgreSQL',
    // The server, and the libraries that this machine lacks. LLVM and Z3 are large, and only needed for JIT.
    packages: () => packagesAddedBy('postgresql').filter(name => /^(postgresql-\d+$|lib(?!llvm|z3))/.test(name)),
  },
]

async function setUpSystem(programs: Program[], { needsLists }: { needsLists: boolean }): Promise<void> {
  const needsEngine = await lacksEngine()
  const wanted: Installable[] = [...programs]
  if (needsEngine && !isDockerInstalled()) wanted.push('Docker')
  if (wanted.length > 0 || needsLists) {
    announce(wanted.length > 0 ? `install ${wanted.join(', ')} with apt-get` : "update apt's package lists")
    await updatePackageLists()
    await install(wanted.flatMap(packagesOf))
    for (const program of programs) lookFor(program)
  }
  if (needsEngine) await startEngine()
}

function packagesOf(tool: Installable): string[] {
  const packages = aptPackages[tool]()
  if (packages.length === 0) console.log(`Cannot install ${tool}: apt has no package of it`)
  return packages
}

function goOnWithoutBroker(error: unknown): undefined {
  if (!(error instanceof NoBroker)) throw error
  console.log(`${error.message}\nThe tests that need a broker will be skipped.`)
  recordAttempt('Kafka', { message: 'neither Docker nor Java can run a broker', remedy: error.remedy })
  recordAttempt('Docker', error.whyNoContainer)
  recordAttempt('Java', error.whyNoProcess)
}
