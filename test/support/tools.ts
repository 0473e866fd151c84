/**
 * Finds the programs that some tests need. A program counts as present only if it runs and is new enough, because
 * macOS and Ubuntu have stubs that only say how to install the real one. The tests of a missing program are skipped.
 */
import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync } from 'node:fs'
import { delimiter, dirname, isAbsolute, join } from 'node:path'
import { testEnvironment } from './environment.cjs'
import { root } from './root'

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
export function opensslProblem(): string | undefined {
  const { output } = spawnSync('openssl', ['req', '-help'], { encoding: 'utf8' })
  return String(output).includes('-addext') ? undefined : 'openssl is missing or too old'
}

const onPath = (name: string) =>
  (process.env.PATH ?? '').split(delimiter).flatMap(folder => (isAbsolute(folder) ? join(folder, name) : []))
const entriesOf = (folder: string) => (existsSync(folder) ? readdirSync(folder).map(name => join(folder, name)) : [])

/** The path of Chromium or Chrome: CHROMIUM if that is set. The lab's CSS needs `light-dark()` of version 123. */
export function findChromium(): string | undefined {
  const onMacOs = ['Chromium', 'Google Chrome'].map(name => `/Applications/${name}.app/Contents/MacOS/${name}`)
  const paths = [...['chromium', 'chromium-browser', 'google-chrome'].flatMap(onPath), ...onMacOs]
  const { CHROMIUM } = process.env
  return (CHROMIUM ? [CHROMIUM] : paths).find(path => !problemWith(path, '123'))
}

/** The folder with `prometheus` and `promtool`: in `.cache/` if `npm run verify` put them there, else on PATH. */
export const findPrometheus = () =>
  [join(root, '.cache/prometheus/usr/bin/prometheus'), ...onPath('prometheus')]
    .map(dirname)
    .find(folder => ['prometheus', 'promtool'].every(name => !problemWith(join(folder, name), '2.31')))

/** Where `npm run verify` unpacks Debian's packages of PostgreSQL. */
export const unpackedPostgres = join(root, '.cache/postgresql')

/** The environment in which programs find the libraries that were unpacked into `folder`. */
export const librariesIn = (folder: string) => ({
  LD_LIBRARY_PATH: [`${folder}/lib`, `${folder}/usr/lib`].flatMap(entriesOf).join(delimiter),
})

/** The folder with `postgres` and `initdb`: in `.cache/` if `npm run verify` put them there, else the system's. */
export const findPostgres = () =>
  [unpackedPostgres, '']
    .flatMap(prefix => entriesOf(`${prefix}/usr/lib/postgresql`).map(version => `${version}/bin`))
    .concat(onPath('postgres').map(dirname))
    .find(folder => {
      const env = folder.startsWith(unpackedPostgres) ? librariesIn(unpackedPostgres) : {}
      return ['postgres', 'initdb'].every(name => !problemWith(join(folder, name), '12', '--version', env))
    })
