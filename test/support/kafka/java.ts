/** Downloads Kafka's jars from Maven Central, and compiles the project's Java programs against those jars. */
import { readdirSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { cached, contentHash, run } from '../cache'
import { downloadEnvironment } from '../environment.cjs'
import { root } from '../root'
import { javaProblem, mavenProblem } from '../tools'
import { KafkaUnavailable } from './types'

const pom = join(root, 'test/support/kafka/pom.xml')
const copyDependencies = 'org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies'

/** Turns off what costs a short-lived JVM more CPU than it saves. */
export const shortLivedJvm = [
  '-XX:TieredStopAtLevel=1',
  '-XX:+UseSerialGC',
  '-XX:+UnlockDiagnosticVMOptions',
  '-XX:-BytecodeVerificationRemote',
  // Otherwise the loading of classes causes several full garbage collections.
  '-XX:MetaspaceSize=128m',
  '-Dlog4j2.disableJmx=true',
]
export const brokerHeap = ['-Xms128m', '-Xmx256m']

/** @throws KafkaUnavailable if this machine's Java cannot run a broker. */
export function checkJava(): void {
  const problem = javaProblem()
  if (problem) throw new KafkaUnavailable(problem)
}

/** Returns a directory with the jars of Kafka's broker and client. The default version is that of pom.xml. */
export function fetchJars(version?: string): Promise<string> {
  return cached(`kafka/jars-${contentHash([pom])}${version ? `-${version}` : ''}`, async staging => {
    const problem = mavenProblem()
    if (problem) throw new KafkaUnavailable(problem)
    const args = ['-B', '-q', '-f', pom, copyDependencies, '-DincludeScope=runtime', `-DoutputDirectory=${staging}`]
    // Exclude the SLF4J bindings that Kafka before 4.0 depends on. They could override the binding in pom.xml and leave
    // the broker's log empty, and tests read that log to see when the broker has started.
    if (version) args.push(`-Dkafka.version=${version}`, '-DexcludeArtifactIds=slf4j-log4j12,slf4j-reload4j')
    const env = { MAVEN_OPTS: shortLivedJvm.join(' '), ...downloadEnvironment() }
    await run('mvn', args, { env }).catch(error => {
      // The cause can take several lines. What follows the arrow is general advice.
      const [report = ''] = stripVTControlCharacters(error.stdout || error.message).split('-> [Help')
      const cause = report.replace(/(\s|\[ERROR\])+/g, ' ').trim()
      const remedy = 'give Maven a working mirror or proxy in ~/.m2/settings.xml'
      throw new KafkaUnavailable(`mvn could not fetch Kafka's jars: ${cause}`, remedy)
    })
  })
}

/** Compiles a folder of the project against Kafka's jars. Returns the JVM arguments that go before the class name. */
export async function compileJava(folder: string): Promise<string[]> {
  const sources = readdirSync(join(root, folder)).flatMap(name =>
    name.endsWith('.java') ? join(root, folder, name) : [],
  )
  const jars = `${await fetchJars()}/*`
  // The `java` on PATH may be older than the `javac`.
  const flags = [...shortLivedJvm.map(flag => `-J${flag}`), '--release', '17', '-proc:none']
  const classes = await cached(`java-${contentHash(sources)}`, staging =>
    run('javac', [...flags, '-cp', jars, '-d', staging, ...sources]),
  )
  // Log4j's simple logger writes only errors, and to stderr. That keeps stdout free for the program's JSON.
  const logger = '-Dlog4j2.loggerContextFactory=org.apache.logging.log4j.simple.SimpleLoggerContextFactory'
  return [logger, '-cp', jars + delimiter + classes]
}
