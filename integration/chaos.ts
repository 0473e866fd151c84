/** `npm run chaos`: makes members, links and brokers fail at random, and checks the groups (bench/README.md). */
import { parseArgs } from 'node:util'
import { origin } from '../bench/live/page'
import { clusterOptions } from '../test/support/chaos/cluster'
import { faults } from '../test/support/chaos/faults'
import { problems, stableLimitMs } from '../test/support/chaos/report'
import { type ChaosOptions, runChaos } from '../test/support/chaos/run'
import { cleanEnvironment } from '../test/support/environment.cjs'
import { startKafka } from '../test/support/kafka'
import { runMain } from '../test/support/run-main'
import { startSecuredKafka } from '../test/support/secured'

const kinds = [...Object.keys(faults), 'long-freeze']
const usage = `usage: npm run chaos -- [--minutes 20] [--seed 1] [--rate 40] [--secure] [--only ${kinds.join('|')}] [--alone]
  [--recovery-seconds 120]`

/** @returns the exit status: 1 if the group that uses this package has broken a rule, 2 for wrong arguments. */
async function main(args: string[]): Promise<number> {
  const { values } = parseArgs({
    args,
    options: {
      minutes: { type: 'string', default: '20' },
      seed: { type: 'string', default: String(Date.now() % 1_000_000) },
      rate: { type: 'string', default: '40' },
      only: { type: 'string' },
      secure: { type: 'boolean' },
      alone: { type: 'boolean' },
      'recovery-seconds': { type: 'string', default: '120' },
    },
  })
  const minutes = Number(values.minutes)
  const seed = Number(values.seed)
  const rate = Number(values.rate)
  const recoveryMs = Number(values['recovery-seconds']) * 1000
  const only = values.only as ChaosOptions['only']
  if (!(minutes > 0 && rate > 0 && recoveryMs > 0) || !Number.isInteger(seed) || (only && !kinds.includes(only))) {
    console.error(usage)
    return 2
  }
  console.log(`Seed ${seed}`)
  // Make Kafka give a restarted broker the leadership of its partitions back within 5 s instead of 5 minutes. Otherwise
  // most faults would hit brokers that lead no partition, and would not affect the consumers.
  const options = clusterOptions({ 'leader.imbalance.check.interval.seconds': '5' })
  // The brokers need no teardown: watchdog.ts removes them when this process exits.
  const kafka = await (values.secure ? startSecuredKafka : startKafka)(options)
  const withStock = !values.alone
  const result = await runChaos(kafka, { seed, minutes, rate, only, recoveryMs, withStock, onEvent: console.log })
  console.log(`\n${origin('chaos', args)}\nSeed ${seed}, ${result.faults.length} faults.\n\n${result.table}`)
  console.log(`\nTimelines and broker logs: ${result.folder}`)
  const found = problems(result, stableLimitMs)
  console.log([`${found.length} violations`, ...found.slice(0, 20)].join('\n'))
  return found.length > 0 ? 1 : 0
}

cleanEnvironment()
runMain(main)
