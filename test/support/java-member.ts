/** Lets a test add Kafka's Java consumer to a group: `group.addWith('j', { properties }, await javaMember())`. */
import { spawnSync } from 'node:child_process'
import { compileJava, shortLivedJvm } from './kafka/java'

const missingTool = ['javac', 'mvn'].find(command => spawnSync('sh', ['-c', `command -v ${command}`]).status !== 0)

/** Why this machine cannot run a Java member, or undefined if it can. */
export const javaMissing = missingTool && `no ${missingTool}`

/** Compiles the Java member on first use, and returns the command line that starts it. */
export async function javaMember(): Promise<string[]> {
  return ['java', '-Xmx128m', ...shortLivedJvm, ...(await compileJava('integration/java')), 'Member']
}
