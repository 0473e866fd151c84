import { join } from 'node:path'
import { features } from '../../../src/tools/check/findings'
import { runCommand } from '../../../test/support/inspect'
import type { KafkaAddress } from '../../../test/support/kafka'

/** Reads the output of `check` into an object such as `{ 'hand-over': 'works' }`. */
export const verdictsOf = (stdout: string): Record<string, string> =>
  Object.fromEntries([...stdout.matchAll(/^(.+?) {2,}(works|fails|untested) /gm)].map(line => line.slice(1)))

export const allWork = Object.fromEntries(Object.keys(features).map(feature => [feature, 'works']))

/** Flaws of tampering.cjs that `check` finds without waiting for a time limit. */
export const flaws: [flaw: string, feature: string, status: number, seen: string][] = [
  ['drops claims', 'sticky assignment', 1, 'would do'],
  ['gives a fourth member what others have', 'cooperative rebalance', 1, 'the same partition at once'],
  ['ends the generation at each rebalance', 'cooperative rebalance', 1, 'ILLEGAL_GENERATION'],
  ['has no members in transactions', 'fencing of transactions', 0, 'lacks TxnOffsetCommit 3'],
  ['drops userData', 'hand-over', 0, 'did not wait'],
  ['has no instance ids', 'static membership', 0, 'the group rebalanced'],
  ['refuses LeaveGroup for others', 'removal of a crashed member', 0, 'GROUP_AUTHORIZATION_FAILED'],
  ['has no leader epochs', 'detection of truncated logs', 0, 'does not offer'],
]

/** Runs `check` on a broker that seems to have a flaw of tampering.cjs. */
export async function checkWith(flaw: string, { brokers }: KafkaAddress, ...flags: string[]) {
  const config = join(__dirname, 'tampering.cjs')
  const result = await runCommand(['check', '--config', config, ...flags], { FLAW: flaw, BROKERS: brokers.join() })
  return { ...result, verdicts: verdictsOf(result.stdout) }
}
