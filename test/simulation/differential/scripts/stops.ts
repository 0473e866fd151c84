// Tests of stop() and disconnect(): how long they take, what they commit, and what they leave behind.
import type { EachBatch, EachMessage, Service } from '../../driver/service'
import { errors } from '../../kafka/protocol'
import { asStock, at, atMost, below, outcome, quick, range, sasl, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

/** A member stops while its handler waits for 40 s on the last partition. Another one starts `joinMs` after the job. */
const stopInAJob =
  (joinMs: number | null): Script =>
  async testbed => {
    const sim = testbed({ partitions: 2 })
    let job: Promise<void> | undefined
    const wait = async (heartbeat: () => Promise<void>) => {
      for (const _ of range(80)) await sleep(500).then(heartbeat)
    }
    const { consumer } = await sim.start({ eachMessage: ({ heartbeat }) => !job && (job = wait(heartbeat)) }, quick)
    sim.send(1)
    if (joinMs !== null) void sleep(joinMs).then(() => sim.start({}, quick))
    await sleep(5000)
    sim.check('stopMs', await sim.time(consumer.disconnect()), atMost(1, 4000))
    sim.check('job', await outcome(job!), joinMs === null ? 'resolves' : 'rejects')
    await sleep(5000)
    sim.expect({ unhandled: 0 })
  }

/** From `ms` on, the pod has no network: its connections are reset, and new ones are refused. */
function sidecarEnds(sim: Testbed, pod: Service, ms: number) {
  setTimeout(() => {
    sim.network.refusals.set(pod.name, Number.POSITIVE_INFINITY)
    for (const link of sim.network.links) if (link.process === pod.process) link.reset(true)
  }, ms)
}

/** The group shrinks. Istio's sidecar ends 5 s after SIGTERM by default, so the pod has to hand over before that. */
const scaleIn =
  (pods: number, handOver?: { timeoutMs: number }): Script =>
  async testbed => {
    const sim = testbed({ partitions: 6 })
    const options = { assignor: { version: '1' }, heartbeatInterval: 500, maxWaitTimeInMs: 500 }
    const [pod] = await Promise.all(range(pods).map(() => sim.start({}, options)))
    await sleep(10_000)
    const end = sim.stream(100)
    await sleep(10_000)
    sidecarEnds(sim, pod!, 5000)
    const stop = async () => {
      await pod!.assignor?.handOver(handOver)
      await pod!.consumer.disconnect()
    }
    sim.check('stopMs', await sim.time(stop()), below(6000))
    await sleep(40_000).then(end)
    await sleep(2000)
    sim.check('longestWait', Math.round(sim.longestWait()), atMost(1, 2000))
    sim.expect({ duplicates: 0, unhandled: 0 })
  }

const leaveGroupIsLost = (keepKafkaJSLoop: boolean) =>
  withoutStock(async testbed => {
    const sim = testbed()
    const pod = await sim.start({}, { keepKafkaJSLoop })
    sidecarEnds(sim, pod, 0)
    await sleep(100)
    await pod.consumer.disconnect()
    sim.check('members', sim.members, 1)
    sim.check('claimsToHaveLeft', pod.hasLogged(/Left the group/), false)
    sim.check('warns', pod.hasLogged(/leave-failed/), true)
  })

/** The pod loses its network while a handler is stuck, and is stopped during the LeaveGroup that this has caused. */
const stuckAndStopped: Script = async testbed => {
  const sim = testbed({ records: 1 })
  let release = () => {}
  const eachMessage = () => new Promise<void>(resolve => (release = resolve))
  const pod = await sim.start({ eachMessage }, { assignor: { maxPollIntervalMs: 10_000 } })
  await sleep(8000)
  sim.network.refusals.set(pod.name, Number.POSITIVE_INFINITY)
  for (const link of sim.network.links) if (link.process === pod.process) link.reset(true)
  await sim.until(() => pod.status!.state === 'stuck')
  await Promise.all([pod.consumer.disconnect(), sleep(100).then(() => release())])
  sim.check('members', sim.members, 1)
  sim.check('claimsToHaveLeft', pod.hasLogged(/Left the group/), false)
}

export default {
  'a stuck member that is stopped during its LeaveGroup does not claim to have left': withoutStock(stuckAndStopped),
  'a sidecar ends after a handOver() of 3 s': scaleIn(2, { timeoutMs: 3000 }),
  'the log does not claim a LeaveGroup that was lost': leaveGroupIsLost(false),
  "the log does not claim a LeaveGroup that was lost on kafkajs' loop": leaveGroupIsLost(true),

  'a stop lets a job that calls heartbeat() finish while the group is stable': stopInAJob(null),
  'a stop ends a job at its heartbeat() when another member joins': stopInAJob(7000),
  'a stop ends a job at its heartbeat() when a new member already waits for its partition': stopInAJob(1000),

  'a stop while a connection authenticates logs no failed authentication': async testbed => {
    const sim = testbed()
    const service = sim.service({ ...quick, client: { sasl } })
    const isAuthenticating = new Promise(resolve =>
      service.atNext('OffsetFetch', () =>
        service.atNext('SaslAuthenticate', link => resolve(sim.delayResponse(link, 500))),
      ),
    )
    await service.start()
    await isAuthenticating
    await service.consumer.disconnect()
    await sleep(1000)
    sim.check('logged', service.hasLogged(/authentication failed/), false)
  },

  'run() during a disconnect() that waits for a response does not crash': withoutStock(async testbed => {
    const sim = testbed({ brokers: 3, records: 1, latency: 10 })
    const service = sim.service(quick)
    await service.start()
    await service.consumer.disconnect()
    await service.consumer.connect()
    void service.consumer.subscribe({ topic, fromBeginning: true })
    await sleep(8)
    void service.run()
    await sleep(6)
    void service.consumer.disconnect()
    await sleep(1)
    await service.run()
    await sleep(2000)
    sim.expect({ crashes: 0, unhandled: 0 })
  }),

  'a handler can still commit during a stop': async testbed => {
    const sim = testbed({ records: 2, difference: 'commits' })
    const eachMessage = (): unknown => sleep(2000).then(() => consumer.commitOffsets([at(1)]))
    const { consumer } = await sim.start({ eachMessage, autoCommit: false })
    await sleep(1000)
    await consumer.disconnect()
    sim.expect({ offsets: asStock, committed: [1] })
  },

  'a batch that the handler leaves early during a stop is committed only as far as it was resolved': async testbed => {
    const sim = testbed({ records: 10, difference: 'early return' })
    const eachBatch: EachBatch = async ({ batch, resolveOffset, isRunning }) => {
      for (const { offset } of batch.messages) if (isRunning()) await sleep(1000).then(() => resolveOffset(offset))
    }
    const { consumer } = await sim.start({ eachBatch })
    await sleep(2500)
    await consumer.disconnect()
    sim.expect({ committed: [3] })
  },

  'a stop while a new coordinator loads the group commits all handled records': async testbed => {
    const sim = testbed({ brokers: 2 })
    const { consumer } = await sim.start()
    sim.stream(100)
    await sleep(1000)
    sim.cluster.moveCoordinator(2, 8000)
    await sleep(2000)
    await consumer.disconnect()
    sim.check('uncommitted', sim.handled.length - sim.committed[0]!, below(1))
  },

  'a stop does not wait for a commit whose generation the coordinator has lost in a failover': async testbed => {
    const sim = testbed()
    const eachMessage = (): unknown => consumer.commitOffsets([at(1)]).catch(() => {})
    const { consumer } = await sim.start({ eachMessage, autoCommit: false }, { maxWaitTimeInMs: 500 })
    sim.cluster.refusals.commit = errors.illegalGeneration
    sim.send()
    await sleep(1000)
    sim.check('ms', await sim.time(consumer.disconnect()), below(5000))
  },

  'a stop whose handler awaits a commit ends within seconds while the broker is down': async testbed => {
    const sim = testbed()
    sim.stream(100)
    const eachMessage: EachMessage = ({ message }) => sleep(90).then(() => consumer.commitOffsets([at(message.offset)]))
    const { consumer } = await sim.start({ autoCommit: false, eachMessage })
    await sleep(3050)
    sim.cluster.kill(sim.cluster.broker(1))
    await sleep(500)
    sim.check('ms', await sim.time(consumer.disconnect()), below(10_000))
  },

  'a member that stops just before an outage ends still leaves the group': async testbed => {
    const sim = testbed({ partitions: 4 })
    const [{ consumer }] = await Promise.all([sim.start(), sim.start()])
    await sleep(7300)
    sim.outage(6000)
    await sleep(5500)
    await consumer.disconnect()
    await sleep(1000)
    sim.fill(1)
    sim.check('ms', await sim.until(() => sim.handled.length === 4), atMost(1, 1000))
  },

  'a static member that stops during a rebalance leaves, so that the others do not wait for it': async testbed => {
    const sim = testbed()
    const { consumer } = await sim.start({}, { assignor: { groupInstanceId: 'pod' } })
    await sleep(5000)
    sim.start()
    await sim.until(() => sim.group.state === 'preparing')
    await consumer.disconnect()
    sim.check('ms', await sim.timeUntil(() => sim.services[1]!.assigned.length > 0), below(3000))
  },

  'a member that stops during its first JoinGroup does not hold up the next rebalance': async testbed => {
    const sim = testbed({ latency: 20 })
    await sim.start({}, quick)
    const brief = sim.service()
    brief.onRequest = api => api === 'JoinGroup' && brief.consumer.disconnect()
    brief.start()
    await sim.until(() => brief.emitted('DISCONNECT').length > 0)
    sim.check('ms', await sim.time(sim.start({}, quick)), below(5000))
  },

  'another member takes over when a handler awaits disconnect()': async testbed => {
    const sim = testbed({ breaks: { twoOwners: 'the first handler never returns' } })
    let calls = 0
    for (const _ of range(2)) {
      const service = sim.service(quick)
      await service.start({ eachMessage: () => calls++ === 0 && service.consumer.disconnect() })
    }
    await sleep(3000)
    sim.send()
    sim.check('ms', await sim.until(() => calls === 2), atMost(1, 2000))
  },

  'disconnect() just after run() ends the consumer at once': async testbed => {
    const sim = testbed({ partitions: 4, brokers: 2, stockFails: true })
    // Call disconnect() 0, 1, ... 39 ms after run(), to hit every stage of the start, such as the opening of the Fetch
    // connection. Then repeat the delays of 0 to 19 ms with another member in the group. Stock fails at once.
    let [ms, stillActive] = [0, 0]
    for (let i = 0; i < 60 && stillActive === 0; i++) {
      if (i === 40) await sim.start({}, quick)
      const service = sim.service()
      await service.subscribe()
      service.run()
      await sleep(i % 40)
      const since = sim.now
      await service.consumer.disconnect()
      ms = Math.max(ms, sim.now - since)
      await sleep(10)
      const { length } = service.requests
      await sleep(2000)
      const hasSocket = [...sim.network.links].some(link => link.process === service.process && !link.socket.ended)
      if (service.requests.length > length || service.process.timers.size > 0 || hasSocket) stillActive++
      service.process.kill()
    }
    sim.check('ms', ms, below(1000))
    sim.check('stillActive', stillActive, 0)
    sim.expect({ crashes: 0 })
  },

  'disconnect() ends the connection attempts of a consumer that starts during an outage': async testbed => {
    const sim = testbed({ stockFails: true })
    const service = sim.service()
    await service.subscribe()
    sim.cluster.kill(sim.cluster.broker(1))
    await sleep(100)
    service.run()
    await sleep(1000)
    await service.consumer.disconnect()
    await sleep(3000)
    const { length } = service.requests
    sim.cluster.start(1)
    await sleep(60_000)
    sim.check('requests', service.requests.length - length, 0)
    sim.expect({ openSockets: 0 })
  },

  'a describeGroup() that is pending at disconnect() leaves no connection open': async testbed => {
    const sim = testbed({ brokers: 3, stockFails: true })
    const service = await sim.start({}, quick)
    // Each describeGroup() call goes to a random broker, so after 20 calls there are connections to all three brokers.
    for (const _ of range(20)) await service.consumer.describeGroup()
    // kafkajs emits STOP just before it closes its connections, so these calls are pending when they close.
    service.on('STOP', () => range(10).map(() => outcome(service.consumer.describeGroup())))
    await service.consumer.disconnect()
    await sleep(10_000)
    sim.expect({ openSockets: 0 })
  },

  'a member that stops while its first JoinGroup waits does not wait for a heartbeat': withoutStock(async testbed => {
    const sim = testbed()
    const first = await sim.start()
    sim.network.cuts.set(first.name, sim.now + 5000)
    const second = sim.service()
    void second.start()
    await sleep(1000)
    sim.check('ms', await sim.time(second.consumer.stop()), below(100))
  }),

  'a consumer that runs again sends no heartbeat before it has joined': async testbed => {
    const sim = testbed()
    const service = await sim.start()
    await service.consumer.stop()
    sim.group.failOver(3000)
    const before = service.sent('Heartbeat').length
    void service.run()
    await sleep(2500)
    sim.check('heartbeats', service.sent('Heartbeat').length - before, 0)
  },
} satisfies Scripts
