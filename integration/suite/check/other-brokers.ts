/** npx tsx integration/suite/check/other-brokers.ts: `check` has to pass on kfake, and to fail on Tansu. */
import { equal, ok } from 'node:assert/strict'
import { adminOf } from '../../../test/support/broker-view'
import { cleanEnvironment } from '../../../test/support/environment.cjs'
import { type RunningBroker, startKfake, startTansu } from '../../../test/support/kafka/other-brokers'
import { runMain } from '../../../test/support/run-main'
import { createTopics } from '../../../test/support/topics'
import { checkWith } from './command'

async function checkOn(broker: RunningBroker) {
  const admin = adminOf(broker)
  try {
    await admin.connect()
    await createTopics(admin, { orders: 12 })
    const result = await checkWith('', broker, '--topic', 'orders')
    console.log(result.stdout + result.stderr)
    return result
  } finally {
    await admin.disconnect()
    await broker.remove()
  }
}

cleanEnvironment()
runMain(async () => {
  equal((await checkOn(await startKfake())).status, 0)
  const { status, verdicts } = await checkOn(await startTansu())
  equal(status, 1)
  ok([verdicts['sticky assignment'], verdicts['cooperative rebalance']].includes('fails'), 'no flaw was found')
  return 0
})
