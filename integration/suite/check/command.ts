import { join } from 'node:path'
import { features } from '../../../src/tools/check/findings'
import { runCommand } from '../../../test/support/inspect'
import type { KafkaAddress } from '../../../test/support/kafka'

/** Reads the output of `check` into an object such as `{ 'hand-over': 'works' }`. */
export const verdictsOf = (stdout: string): Record<string, string> =>
  Object.fromEntries([...stdout.matchAll(/^(.+?) {2,}(works|fails|untested) /gm)].map(line => line.slice(1)))

export const allWork = Object.fromEntries(Object.keys(features).map(feature => [feature, 'works']))

/** Runs `check` on a broker that seems to have a flaw of tampering.cjs. */
export async function checkWith(flaw: string, { brokers }: KafkaAddress, ...flags: string[]) {
  const config = join(__dirname, 'tampering.cjs')
  const result = await runCommand(['check', '--config', config, ...flags], { FLAW: flaw, BROKERS: brokers.join() })
  return { ...result, verdicts: verdictsOf(result.stdout) }
}
