// `kafka-console-consumer --group` joins the service's group. A consumer with its client id stands in for it.
import type { Assigner, RunOptions, ServiceOptions } from '../../driver/service'
import { range, sleep } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

function startTool(sim: Testbed, run?: RunOptions) {
  const tool = sim.service()
  sim.group.aliases.set(tool.name, 'console-consumer')
  return tool.start(run)
}

const warnings = (sim: Testbed) =>
  sim.services.flatMap(({ lines }) => lines).filter(({ message }) => /is kafka-console-consumer/.test(message)).length

/** The tool joins, and stays while one more pod comes. */
const toolJoins = (assigner: Assigner, pods: number, options: ServiceOptions = {}): Script =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions: 24, assigner })
    await Promise.all(range(pods).map(() => sim.start({}, options)))
    await sleep(15_000)
    const end = sim.stream(100)
    let printed = 0
    await startTool(sim, { eachMessage: () => printed++ })
    await sleep(15_000).then(() => sim.start({}, options))
    await sleep(15_000).then(end)
    await sleep(10_000)
    sim.check('printed', printed, 0)
    sim.check('warnings', warnings(sim), 1)
    sim.expect({ unhandled: 0, crashes: 0, members: pods + 2 })
  })

const staticRestart: Script = async testbed => {
  const sim = testbed({ partitions: 4 })
  const start = (pod: number) => sim.start({}, { assignor: { groupInstanceId: `pod-${pod}` } })
  await start(0)
  const pod = await start(1)
  await sleep(10_000).then(() => startTool(sim))
  await sleep(10_000)
  const { generation } = sim.group
  await pod.consumer.disconnect().then(() => start(1))
  await sleep(10_000)
  sim.check('rounds', sim.group.generation - generation, 0)
}

/** The tool had partitions before the service came, and another member leads now. */
const toolHasPartitions: Script = async testbed => {
  const sim = testbed({ partitions: 6 })
  await startTool(sim)
  await startTool(sim)
  await sleep(10_000)
  const end = sim.stream(100)
  let handled = 0
  await sleep(1000).then(() => sim.start({ eachMessage: () => handled++ }))
  await sleep(15_000)
  const [sentBefore, handledBefore] = [sim.sent, handled]
  await sleep(5000).then(end)
  await sleep(1000)
  sim.check('takenByTools', Math.max(0, sim.sent - sentBefore - (handled - handledBefore)), 0)
  sim.expect({ unhandled: 0, duplicates: 0, crashes: 0 })
}

const namedLikeTheTool: Script = async testbed => {
  const sim = testbed({ partitions: 4, records: 3 })
  await Promise.all(range(2).map(() => startTool(sim)))
  await sleep(10_000)
  sim.check('warnings', warnings(sim), 0)
  sim.expect({ unhandled: 0 })
}

export default {
  'console consumer: it gets nothing from a cooperative leader': toolJoins('cooperative', 1),
  'console consumer: nor in a group of ten pods': toolJoins('cooperative', 10),
  'console consumer: nor from an eager leader': toolJoins('range', 2),
  "console consumer: nor from a leader on kafkajs' loop": toolJoins('range', 2, { defaultLoop: true }),
  'console consumer: it gives up the partitions that it had': withoutStock(toolHasPartitions),
  "console consumer: a static member's restart beside it costs no round": withoutStock(staticRestart),
  'console consumer: a service with its client id still consumes': namedLikeTheTool,
} satisfies Scripts
