/** `npm run bench:groups` compares assignors by moves and pauses in rolling deploys and resized groups. See bench/README.md. */
import { parseArgs } from 'node:util'
import type { Group } from '../../test/support/group'
import { javaMissing } from '../../test/support/java-member'
import { startKafka } from '../../test/support/kafka'
import { say } from '../../test/support/wait'
import { origin, select, table, writeResults } from '../live/page'
import { candidates, deploys } from './candidates'
import { deployHeads, resize, resizeHeads, resizeSteps, rollingDeploy, startGroup } from './scenarios'

export async function main(argv: string[]): Promise<number> {
  const { values } = parseArgs({
    args: argv,
    options: { candidates: { type: 'string' }, deploys: { type: 'string' }, write: { type: 'boolean' } },
  })
  const choose = <T>(all: Record<string, T>, names: string | undefined) =>
    values.candidates || values.deploys
      ? select(all, names?.split(',') ?? [])
      : Object.entries(all).filter(([name]) => !(javaMissing && name.startsWith('java')))
  const chosen = { deploys: choose(deploys, values.deploys), candidates: choose(candidates, values.candidates) }

  const kafka = await startKafka({}, { kind: 'process', why: 'a container would be measured too' })
  async function runEach<T, Result>(list: [string, T][], scenario: (group: Group, each: T) => Promise<Result>) {
    const results: Result[] = []
    for (const [name, each] of list) {
      const group = await startGroup(kafka, `${scenario.name}-${name}`)
      results.push(await scenario(group, each).finally(() => group.close()))
      say(JSON.stringify(results.at(-1)))
    }
    return results
  }
  const deployed = await runEach(chosen.deploys, rollingDeploy)
  const resized = await runEach(chosen.candidates, resize)
  await kafka.remove()

  const byStep = resizeSteps.flatMap((_, i) => resized.map(steps => steps[i]!))
  const results = [
    origin('bench:groups', argv),
    `## A rolling deploy\n\n${table(deployHeads, deployed)}`,
    `## A group that grows and shrinks\n\n${table(resizeHeads, byStep)}`,
  ].join('\n\n')
  console.log(results)
  if (values.write) writeResults('comparison.md', results)
  return 0
}
