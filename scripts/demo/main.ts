/**
 * The demo: a stock kafkajs group and a group with this package read a topic. Both gain a consumer, lose one, and go
 * through a rolling deploy. It fails if a record is lost. The broker is real if this machine can run one.
 */
import { parseArgs } from 'node:util'
import { compile } from '../../test/support/compile'
import { cleanEnvironment } from '../../test/support/environment.cjs'
import { NoBroker } from '../../test/support/kafka/types'
import { runMain } from '../../test/support/run-main'
import { withProgress } from '../../test/support/wait'
import { childEnv } from '../../test/support/watchdog'
import { run, useColour } from '../run'
import { setupOptions, startBroker } from '../setup'
import { playOnRealKafka } from './real'

async function playOnSimulation({ message, remedy }: NoBroker): Promise<number> {
  console.log(`The broker of this demo is simulated. ${message}`)
  // The simulation needs a process of its own, because it replaces the timers.
  const env = childEnv({ FORCE_COLOR: useColour ? '1' : '0' })
  const status = await withProgress(
    'simulating',
    run(process.execPath, [compile('scripts/demo/simulated.ts')], { env }),
  )
  console.log(`\nThe broker was simulated. To get a real broker, ${remedy}`)
  return status
}

cleanEnvironment()
runMain(async args => {
  parseArgs({ args, options: setupOptions })
  return startBroker().then(
    kafka => playOnRealKafka(kafka).then(() => 0),
    error => (error instanceof NoBroker ? playOnSimulation(error) : Promise.reject(error)),
  )
})
