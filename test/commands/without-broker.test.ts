/** `npm run demo` and `npm run kafka` on machines that cannot run a broker. */
import { expect, test } from '@jest/globals'
import { expectReadmeExcerpt } from '../support/demo-output'
import { brokenBrokers as brokers } from '../support/kafka/broken-brokers'
import { asUser, pathWith, runScript } from '../support/machine'
import { smallClone } from './small-clone'

const [demo, kafka] = ['scripts/demo/main.ts', 'scripts/kafka.ts']
const java = `[ "$1" = -version ] && echo 'openjdk version "21.0.1"' && exit; echo The broker is broken. >&2; exit 1`
const mavenThat = (fetches: string) => `[ "$1" = --version ] && echo Apache Maven 3.9.9 && exit; ${fetches}`

test('with neither Docker nor Java, the demo plays on the simulated broker, and says so first and last', async () => {
  const result = await runScript([demo], { PATH: pathWith() })
  expect(result).toMatchObject({ status: 0, stdout: expect.stringMatching(/docker is missing.*java is missing/s) })
  const { lines, stdout } = result
  for (const line of [lines[0], lines.at(-1)]) expect(line).toContain('simulated')
  expectReadmeExcerpt(lines)
  expect(stdout).toContain('D joined: moved 3 of 12 partitions')
  expect(stdout.match(/all [1-9]\d+ records handled/g)).toHaveLength(2)
})

test.each(['container', 'process', 'typo'])('STICKY_TEST_BROKER=%s never gets a simulated broker', async kind => {
  const result = await runScript([demo], { PATH: pathWith(), STICKY_TEST_BROKER: kind })
  expect(result).toMatchObject({ status: 1, stdout: '', stderr: expect.stringMatching(/^STICKY_TEST_BROKER/) })
})

/** A machine whose Java formats the broker's storage, and then runs this Node program in place of the broker. */
function withBroker(program: string) {
  const broker = `case "$*" in
    *StorageTool*) exit ;;
    *kafka.Kafka*) exec "$STICKY_TEST_NODE" -e "$STICKY_TEST_PROGRAM" -- "$@" ;;
  esac`
  const port = `/PLAINTEXT:[^:]+:(\\d+)/.exec(fs.readFileSync(process.argv.at(-1), 'utf8'))[1]`
  const PATH = pathWith({ java: `${broker}\n${java}`, mvn: mavenThat('true') })
  return { PATH, STICKY_TEST_NODE: process.execPath, STICKY_TEST_PROGRAM: `const port = ${port}\n${program}` }
}

test.each([
  ['cannot format its storage', () => ({ PATH: pathWith({ java, mvn: mavenThat('true') }) }), /cannot format/],
  ['exits at its start', () => withBroker(brokers.exitsAtOnce), /the broker has exited with status 1/],
  ['exits at its first request', () => withBroker(brokers.exitsAtRequest), /the broker has exited with status 1/],
])('a Java broker that %s counts as no broker, with its reason and its log', async (_, machine, reason) => {
  const { stderr } = await runScript([kafka], machine(), smallClone())
  expect(stderr).toMatch(/The broker is broken\..*No Kafka can run here/s)
  expect(/Not as a process: .*/.exec(stderr)?.[0]).toMatch(reason)
})

test('a Java broker that fails after its first answer is an error of the demo', async () => {
  const result = await runScript([demo], withBroker(brokers.exitsAfterAnswer), smallClone())
  const stderr = expect.stringMatching(/the broker has exited with status 1.*The broker is broken\./s)
  expect(result).toMatchObject({ status: 1, stdout: expect.not.stringContaining('simulated'), stderr })
})

test("a failed download of the jars counts as no broker, with Maven's reason", async () => {
  const mvn = mavenThat("printf '[ERROR] %s\\n' Unresolved: 'Unknown host' '-> [Help 1]' 'Try -X'; exit 1")
  const { stderr } = await runScript([kafka], { PATH: pathWith({ java, mvn }) }, smallClone())
  expect(stderr).toMatch(/No Kafka can run here.*jars: Unresolved: Unknown host\n +To get a real broker, .*docker/is)
})

test.each([
  ['apt-get', /run: sudo apt-get update && sudo apt-get install default-jdk-headless maven\n$/],
  ['brew', /run: brew install \w+ maven\n$/],
  ['pacman', /To get a real broker, .*docker/i],
])('with %s, `npm run kafka` tells a user how to get a broker, and installs nothing', async (manager, advice) => {
  const result = await runScript([asUser(1000), kafka], { PATH: pathWith({ [manager]: 'exit 1' }) })
  expect(result).toMatchObject({ status: 1, stdout: '', stderr: expect.stringMatching(advice) })
})

test('a user whose Docker is stopped, and whose PATH hides the JDK, is not told to install either', async () => {
  const apt = { 'apt-get': '', 'apt-cache': 'echo Installed: 2:1.21-76' }
  const PATH = pathWith({ ...apt, docker: 'exit 1', java: 'echo openjdk 11.0.2' })
  const { stderr } = await runScript([asUser(1000), kafka], { PATH })
  expect(stderr).toMatch(/To get a real broker, start Docker, or put Java .* first on PATH/)
})

/** An apt that has the JDK, but not Maven. */
const aptGet = `echo Reading package lists
  case "$*" in
    *maven*) echo E: Unable to locate package maven >&2; exit 100 ;;
    *default-jdk-headless*) echo Unpacking; /bin/mv "$PATH/packaged-java" "$PATH/java" ;;
  esac`
const debian = () => ({ PATH: pathWith({ 'apt-get': aptGet, 'packaged-java': java }) })

test('root is told first, gets the packages that can be had, and sees only the output of a failure', async () => {
  const { lines, stdout, stderr } = await runScript([asUser(0), kafka], debian(), smallClone())
  expect(lines[0]).toMatch(/^As root, this run will install Java and Maven.*--no-system-setup/)
  expect(stdout).toMatch(/Cannot install maven: .*Unable to locate package maven/s)
  expect(stdout + stderr).not.toContain('Unpacking')
  expect(stderr).toContain('Not as a process: mvn is missing')
})

test.each([
  ['after', ['--no-system-setup'], {}],
  ['without', [], { npm_config_system_setup: '' }],
])("with --no-system-setup %s npm's `--`, root installs nothing", async (_, flags, env) => {
  const result = await runScript([asUser(0), kafka, ...flags], { ...debian(), ...env })
  expect(result).toMatchObject({ status: 1, stdout: '', stderr: expect.stringContaining('java is missing') })
})
