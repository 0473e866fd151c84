/**
 * Finds the programs that some tests need. A program counts as present only if it runs and is new enough, because
 * macOS and Ubuntu have stubs that only say how to install the real one. skipping-environment.ts skips the tests of
 * a missing tool.
 */
import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync } from 'node:fs'
import { delimiter, dirname, join } from 'node:path'
import { testEnvironment } from './environment.cjs'
import { root } from './root'
import { onPath, output } from './system'

/** Says why `command` cannot be used, or returns undefined if it runs and prints a version of at least `oldest`. */
export function problemWith(command: string, oldest: string, flag = '--version', env: NodeJS.ProcessEnv = {}) {
  const options = { env: { ...testEnvironment(), ...env }, encoding: 'utf8', timeout: 60_000 } as const
  const { error, status, stdout, stderr } = spawnSync(command, [flag], options)
  if ((error as NodeJS.ErrnoException)?.code === 'ENOENT') return `${command} is missing`
  const version = status === 0 ? /(?<=[ "])\d+(\.\d+)*/.exec(stdout || stderr)?.[0] : undefined
  if (!version) return `${command} does not run`
  const isOlder = version.localeCompare(oldest, 'en', { numeric: true }) < 0
  return isOlder ? `${command} is version ${version}, but ${oldest} or newer is needed` : undefined
}

/** Kafka 4's broker needs Java 17. */
export const javaProblem = () => problemWith('java', '17', '-version')
export const javacProblem = () => problemWith('javac', '17', '-version')
/** The plugin that copies Kafka's jars needs Maven 3.6.3. */
export const mavenProblem = () => problemWith('mvn', '3.6.3')
/** OpenSSL and LibreSSL number their versions differently, so this looks for the flag that the tests need. */
function opensslProblem(): string | undefined {
  const help = spawnSync('openssl', ['req', '-help'], { encoding: 'utf8' }).output
  return String(help).includes('-addext') ? undefined : 'openssl is missing or too old'
}

const entriesOf = (folder: string) => (existsSync(folder) ? readdirSync(folder).map(name => join(folder, name)) : [])

/** The path of Chromium or Chrome: CHROMIUM if that is set. The lab's CSS needs `light-dark()` of version 123. */
export function findChromium(): string | undefined {
  const onMacOs = ['Chromium', 'Google Chrome'].map(name => `/Applications/${name}.app/Contents/MacOS/${name}`)
  const paths = [...['chromium', 'chromium-browser', 'google-chrome'].flatMap(onPath), ...onMacOs]
  const { CHROMIUM } = process.env
  return (CHROMIUM ? [CHROMIUM] : paths).find(path => !problemWith(path, '123'))
}

/** The folder with `prometheus` and `promtool`: in `.cache/` if `npm run test:suite` put them there, else on PATH. */
const findPrometheus = () =>
  [join(root, '.cache/prometheus/usr/bin/prometheus'), ...onPath('prometheus')]
    .map(dirname)
    .find(folder => ['prometheus', 'promtool'].every(name => !problemWith(join(folder, name), '2.31')))

/** Where `npm run test:suite` unpacks Debian's packages of PostgreSQL. */
export const unpackedPostgres = join(root, '.cache/postgresql')

/** The environment in which programs find the libraries that were unpacked into `folder`. */
export const librariesIn = (folder: string) => ({
  LD_LIBRARY_PATH: [`${folder}/lib`, `${folder}/usr/lib`].flatMap(entriesOf).join(delimiter),
})

/** The folder with `postgres` and `initdb`: in `.cache/` if `npm run test:suite` put them there, else the system's. */
const findPostgres = () =>
  [unpackedPostgres, '']
    .flatMap(prefix => entriesOf(`${prefix}/usr/lib/postgresql`).map(version => `${version}/bin`))
    .concat(onPath('postgres').map(dirname))
    .find(folder => {
      const env = folder.startsWith(unpackedPostgres) ? librariesIn(unpackedPostgres) : {}
      return ['postgres', 'initdb'].every(name => !problemWith(join(folder, name), '12', '--version', env))
    })

const findCompose = () => ['docker compose', 'docker-compose'].find(name => output('sh', ['-c', `${name} version`]))

export interface Finding {
  /** The tool's program, folder or command, if tests have to be told. */
  location?: string
  /** Why the tool cannot be used. Undefined if it can. */
  problem?: string | undefined
  /** How to get the tool, if an installation is not the whole answer. */
  remedy?: string | undefined
}

const at = (location?: string): Finding => (location ? { location } : { problem: 'no usable version was found' })

const finders = {
  Java: (): Finding => ({ problem: javaProblem() ?? javacProblem() ?? mavenProblem() }),
  OpenSSL: (): Finding => ({ problem: opensslProblem() }),
  Chromium: () => at(findChromium()),
  Prometheus: () => at(findPrometheus()),
  PostgreSQL: () => at(findPostgres()),
  Compose: () => at(findCompose()),
  Bash: (): Finding => ({ problem: problemWith('bash', '3.2') }),
  Git: (): Finding => ({ problem: problemWith('git', '2') }),
}

export type Program = keyof typeof finders
/** What a test can need. Only the start of a broker shows whether there are Kafka and Docker, and it records both. */
export type Tool = Program | 'Kafka' | 'Docker'

// A look starts programs, so the findings are kept in a variable, from which child processes get them too.
const findings = (): Partial<Record<Tool, Finding>> => JSON.parse(process.env.STICKY_TEST_TOOLS ?? '{}')

function record(tool: Tool, finding: Finding): Finding {
  process.env.STICKY_TEST_TOOLS = JSON.stringify({ ...findings(), [tool]: finding })
  return finding
}

/** Records what an attempt to use a tool has shown: that it works, or with a `failure` that it is missing. */
export function recordAttempt(tool: Tool, failure?: { message: string; remedy?: string | undefined }): void {
  record(tool, { problem: failure?.message, remedy: failure?.remedy })
}

/** Looks for a program even if there is an earlier finding, as after an installation. */
export const lookFor = (program: Program) => record(program, finders[program]())

/** What is known of a tool. A program is looked for at the first call. */
export function findingOf(tool: Tool): Finding {
  const known = findings()[tool]
  if (known) return known
  if (tool in finders) return lookFor(tool as Program)
  throw new Error(`A test needs ${tool}, but neither tools.ts nor the global setup has looked for that.`)
}

export const isKnown = (tool: Tool) => tool in findings()
export const isMissing = (tool: Tool) => findingOf(tool).problem !== undefined
