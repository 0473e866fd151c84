/** Lets a test add Kafka's Java consumer to a group: `group.addWith('j', { properties }, await javaMember())`. */
import { compileJava, shortLivedJvm } from './kafka/java'

/** Compiles the Java member on first use, and returns the command line that starts it. */
export async function javaMember(): Promise<string[]> {
  return ['java', '-Xmx128m', ...shortLivedJvm, ...(await compileJava('integration/suite/java')), 'Member']
}
