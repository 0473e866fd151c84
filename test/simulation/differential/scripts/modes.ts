// What a service is promised whether the package's loop runs or kafkajs'. Each promise is tested in each mode.
import type { AssignorOptions, PartitionsEvent, RebalanceReport } from '../../../../src'
import type { Service, ServiceOptions } from '../../driver/service'
import { quick, range, sleep, sum, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

interface Mode {
  options: ServiceOptions
  /** The `reason` of the warning `fallback-to-kafkajs`, if one is due. */
  warns?: string
}

const withCluster = (change: <Cluster extends object>(cluster: Cluster) => Cluster): ServiceOptions => ({
  wrap: assigner => config => assigner({ ...config, cluster: change(config.cluster) }),
})

const modes: Record<string, Mode> = {
  "the package's loop": { options: {} },
  "the package's loop beside roundRobin": { options: { alsoLists: ['stock'] } },
  keepKafkaJSLoop: { options: { assignor: { keepKafkaJSLoop: true } } },
  'keepKafkaJSLoop beside roundRobin': { options: { assignor: { keepKafkaJSLoop: true }, alsoLists: ['stock'] } },
  'keepKafkaJSLoop by the environment': { options: { keepKafkaJSLoop: true }, warns: 'environment' },
  'fallback for a custom assigner': { options: { alsoLists: ['foreign'] }, warns: 'custom-assigner' },
  'fallback for a missing internal': {
    options: withCluster(cluster => Object.assign(cluster, { rootLogger: undefined })),
    warns: 'internals',
  },
  // The hook knows a consumer by its cluster object, and so misses one whose assignor has seen only a proxy.
  'fallback at the first JoinGroup': { options: withCluster(cluster => new Proxy(cluster, {})), warns: 'internals' },
}

const logged = ({ lines }: Service, event: string) => lines.filter(line => line.event === event)

function startStock(sim: Testbed): Promise<Service> {
  const { assigner } = sim
  sim.assigner = 'stock'
  const service = sim.service(quick)
  sim.assigner = assigner
  return service.start()
}

/** How many partitions the present members have lost, some time after `change`. */
async function movedBy(sim: Testbed, change: () => Promise<unknown>): Promise<number> {
  await sleep(10_000)
  const before = sim.services.map(({ assigned }) => assigned)
  await change()
  await sleep(20_000)
  return before.flatMap((ids, i) => ids.filter(id => !sim.services[i]!.assigned.includes(id))).length
}

function promisesIn({ options, warns }: Mode): Record<string, Script> {
  const isOwnLoop = !warns && !options.assignor?.keepKafkaJSLoop

  const onOwnLoop = (calls: string[]) => (isOwnLoop ? calls : [])

  /** A service in this mode, which notes its reports and, on the package's loop, its partition callbacks. */
  function create(sim: Testbed, more: AssignorOptions = {}) {
    const told: string[] = []
    const reports: RebalanceReport[] = []
    const note = (what: string) => (event: PartitionsEvent) =>
      told.push(`${what} ${Object.entries(event.partitions).map(([name, ids]) => `${name} ${ids}`)}`)
    const assignor: AssignorOptions = {
      ...(isOwnLoop && {
        onPartitionsAssigned: note('assigned'),
        onPartitionsRevoked: note('revoked'),
        onPartitionsLost: note('lost'),
      }),
      onRebalance: report => reports.push(report),
      ...options.assignor,
      ...more,
    }
    return Object.assign(sim.service({ ...quick, ...options, assignor }), { told, reports })
  }

  const stockMemberJoins =
    (isInMode: boolean[]): Script =>
    async testbed => {
      const sim = testbed({ partitions: 12 })
      for (const is of isInMode) await (is ? create(sim) : sim.service(quick)).start()
      sim.check('moved', await movedBy(sim, () => startStock(sim)), 3)
    }

  return {
    'callbacks, reports and status() follow a run, and start afresh in the next': async testbed => {
      const sim = testbed({ partitions: 2 })
      const service = create(sim)
      const status = () => {
        const { state, ready, healthy, partitions, since } = service.status!
        return [state, ready, healthy, partitions, since !== null]
      }
      sim.check('before', status(), ['stopped', false, true, 0, false])
      for (const run of range(2)) {
        await service.start()
        await sleep(2000)
        sim.check(`during ${run}`, status(), ['consuming', true, true, 2, true])
        sim.check(`described ${run}`, (await service.consumer.describeGroup()).members.length, 1)
        await service.consumer.disconnect()
        await sleep(1000)
        sim.check(`after ${run}`, status(), ['stopped', false, true, 0, true])
        sim.check(`told ${run}`, service.told.splice(0), onOwnLoop(['assigned orders 0,1', 'revoked orders 0,1']))
        const reports = service.reports.splice(0).map(({ reason, role, gained }) => [reason, role, gained[topic]])
        sim.check(`reports ${run}`, reports, [['first join', 'leader', [0, 1]]])
      }
      const warnings = service.lines.filter(({ label }) => label === 'WARN').map(({ event, reason }) => [event, reason])
      sim.check('warnings', warnings, warns ? [['fallback-to-kafkajs', warns]] : [])
    },

    "a partition callback runs on the package's loop, or is refused before the first JoinGroup": async testbed => {
      const sim = testbed({ records: 1 })
      const start = async () => create(sim, { onPartitionsRevoked() {} }).start()
      const refusal = await start().then(
        () => [],
        error => [error.code, error.field, /Do not delete a callback that flushes or seeks/.test(error.message)],
      )
      await sleep(120_000)
      sim.check('refusal', refusal, isOwnLoop ? [] : ['STICKY_ERR_INVALID_OPTION', 'onPartitionsRevoked', true])
      const hasJoined = sim.services.some(service => service.sent('JoinGroup').length > 0)
      sim.check('has joined', hasJoined, isOwnLoop)
      const isHealthy = sim.services.some(service => service.status!.healthy)
      sim.check('is healthy', isHealthy, isOwnLoop)
      sim.expect({ handled: isOwnLoop ? 1 : 0 })
    },

    'status() is unhealthy from a CRASH without a restart until the next run': async testbed => {
      const sim = testbed({ records: 1 })
      const service = create(sim)
      const atCrash: boolean[][] = []
      service.on('CRASH', ({ restart }) => atCrash.push([restart, service.status!.healthy]))
      await service.start({ eachMessage: () => Promise.reject(new TypeError('bug')) })
      await sleep(10_000)
      const afterCrash = service.status!
      await service.start()
      await sleep(10_000)
      sim.check('atCrash', atCrash, [[false, false]])
      sim.check('healthy', [afterCrash.healthy, service.status!.healthy], [false, true])
      sim.check('saysWhy', /bug/.test(afterCrash.reason), true)
    },

    'status() is healthy, but not ready, after a CRASH with a restart': async testbed => {
      const sim = testbed({ records: 1 })
      const service = await create(sim).start({ eachMessage: () => sim.crashes || Promise.reject(new Error('away')) })
      await sim.until(() => sim.crashes > 0)
      sim.check('status', [service.status!.healthy, service.status!.ready], [true, false])
      await sim.until(() => sim.committed[0] === 1)
    },

    'a removed member reports that its partitions are lost': async testbed => {
      const sim = testbed({ records: 1 })
      const service = create(sim)
      service.process.run(() => void service.start({ eachMessage: () => sleep(2000) }))
      await sim.until(() => service.reports.length > 0)
      await sleep(1000)
      service.process.freeze(10_000)
      await sleep(30_000)
      sim.check('told', service.told, onOwnLoop(['assigned orders 0', 'lost orders 0', 'assigned orders 0']))
      sim.check('warnings', logged(service, 'partitions-lost').length, 1)
      const { lostMembership, reason } = service.reports.at(-1)!
      sim.check('report', [lostMembership, reason], [true, 'the coordinator responded with UNKNOWN_MEMBER_ID'])
    },

    'a member that stops after its session has run out reports that its partitions are lost': async testbed => {
      const sim = testbed()
      const service = await create(sim).start()
      await sleep(1000)
      sim.network.cuts.set(service.name, sim.now + 600_000)
      await sleep(10_000)
      await sim.time(service.consumer.disconnect(), 300_000)
      sim.check('told', service.told, onOwnLoop(['assigned orders 0', 'lost orders 0']))
      if (!isOwnLoop) sim.check('warnings', logged(service, 'partitions-lost').length, 1)
    },

    'the service is not told of a foreign topic that a stock leader assigns': async testbed => {
      const sim = testbed({ partitions: 2 })
      sim.createTopic('payments', 2)
      await startStock(sim)
      const service = create(sim)
      await service.consumer.connect()
      await service.consumer.subscribe({ topics: [topic] })
      await service.run()
      await sleep(10_000)
      sim.check('told', service.told, onOwnLoop(['assigned orders 1']))
      sim.check('reported', Object.keys(service.reports.at(-1)!.assigned), [topic])
      sim.check('partitionsInStatus', service.status!.partitions, 1)
      sim.check('events', service.emitted('RECEIVED_UNSUBSCRIBED_TOPICS').length, 1)
    },

    'an assignment that cannot be read is logged': async testbed => {
      const sim = testbed({ partitions: 2 })
      const { PartitionAssigners, AssignerProtocol } = sim.modules.kafkajs
      const negative = { version: 0, assignment: { [topic]: [-1] }, userData: Buffer.alloc(0) }
      const memberAssignment = AssignerProtocol.MemberAssignment.encode(negative)
      const faulty: typeof PartitionAssigners.roundRobin = config => ({
        ...PartitionAssigners.roundRobin(config),
        assign: async ({ members }) => members.slice(1).map(({ memberId }) => ({ memberId, memberAssignment })),
      })
      await sim.start({}, { ...quick, partitionAssigners: [faulty] })
      const service = await create(sim).start()
      sim.check('warnings', logged(service, 'assignment-unreadable').length, 1)
      sim.expect({ crashes: 0 })
    },

    'status() is unhealthy while a stock leader splits co-partitioned topics': async testbed => {
      const sim = testbed({ partitions: 3 })
      sim.createTopic('payments', 3)
      const stock = await startStock(sim)
      const service = await create(sim, { coPartitioned: [[topic, 'payments']] }).start()
      const whileSplit = service.status!.healthy
      await stock.consumer.disconnect()
      await sleep(10_000)
      sim.check('healthy', [whileSplit, service.status!.healthy], [false, true])
      sim.check('errors', logged(service, 'co-partitioning-broken').length, 1)
    },

    'the first sticky plan after a stock leader warns of topics that it separates': async testbed => {
      const sim = testbed({ partitions: 3 })
      sim.createTopic('payments', 3)
      const stock = await startStock(sim)
      const services = [await create(sim).start(), await create(sim).start()]
      await sleep(5000)
      await stock.consumer.disconnect()
      await sleep(10_000)
      sim.check('warnings', services.flatMap(each => logged(each, 'topics-separated')).length, 1)
    },

    'a first deploy that starts new pods before it stops old ones warns of joined topics, and a rollback does not':
      async testbed => {
        const sim = testbed({ partitions: 12 })
        sim.createTopic('payments', 12)
        async function deploy(start: () => Promise<Service>) {
          for (const old of sim.services.slice(-4)) {
            await start().then(() => sleep(3000))
            await old.consumer.disconnect().then(() => sleep(3000))
          }
          return sim.services.flatMap(each => logged(each, 'topics-separated')).map(({ topics }) => topics)
        }
        for (const _ of range(4)) await startStock(sim)
        sim.check('warnings', await deploy(() => create(sim).start()), ['orders, payments'])
        sim.check('warningsAfterRollback', await deploy(() => startStock(sim)), ['orders, payments'])
      },

    'the log and the metrics count the fewest moves while members come and go': async testbed => {
      const sim = testbed({ partitions: 12 })
      const services = range(4).map(() => create(sim))
      const starts = services.map(each => () => each.start())
      const stops = [1, 0].map(i => () => services[i]!.consumer.disconnect())
      const counts = { log: [] as number[], metrics: [] as number[], hasPause: [] as boolean[] }
      for (const change of [...starts.slice(0, 3), stops[0]!, starts[3]!, stops[1]!]) {
        await change()
        await sleep(10_000)
        const reports = services.flatMap(({ reports }) => reports.splice(0))
        counts.log.push(sum(reports.map(({ finished }) => finished?.moved ?? 0)))
        counts.metrics.push(sum(reports.map(({ countedMoves }) => countedMoves)))
        counts.hasPause.push(reports.some(({ finished }) => finished?.pausedMs))
      }
      sim.check('log', counts.log, [0, 6, 4, 4, 4, 4])
      sim.check('metrics', counts.metrics, [0, 6, 4, 4, 4, 4])
      sim.check('hasPause', counts.hasPause, [false, isOwnLoop, isOwnLoop, false, isOwnLoop, false])
    },

    'one warning names the options that are set and have no effect': async testbed => {
      const sim = testbed({ partitions: 2 })
      const services = [
        await create(sim, { groupInstanceId: 'pod-0', onWarmUp() {}, rackId: 'a' }).start(),
        await create(sim, { version: undefined }).start(),
      ]
      await sleep(10_000)
      const named = services.map(each => logged(each, 'options-ignored').map(line => `${line.label} ${line.options}`))
      sim.check('warnings', named, [isOwnLoop ? [] : ['WARN groupInstanceId, onWarmUp'], []])
    },

    'a stock member joins, and only its share moves': stockMemberJoins([true, true, true]),
    'a stock member joins under a cooperative leader, and only its share moves': stockMemberJoins([false, true, true]),
    'a stock member joins cooperative followers, and only its share moves': stockMemberJoins([true, false, false]),

    'a plan that fails once costs no further moves': async testbed => {
      const sim = testbed({ partitions: 12 })
      const leader = await create(sim).start()
      for (const _ of range(2)) await create(sim).start()
      sim.createTopic('payments', 1)
      // Only for its plan does the leader ask for the topic of the new member. That response cannot be decoded.
      leader.onRequest = (api, link) => {
        if (api !== 'Metadata') return
        const respond = link.respond.bind(link)
        link.respond = bytes => {
          link.respond = respond
          const isHit = Buffer.from(bytes).includes('payments') && logged(leader, 'plan-failed').length === 0
          respond(isHit ? Buffer.from(bytes).fill(0x7f, 8) : bytes)
        }
      }
      sim.check('moved', await movedBy(sim, () => create(sim).start()), 2)
      sim.check('failures', logged(leader, 'plan-failed').length, 1)
      sim.expect({ crashes: 0 })
    },

    'a second handOver() has the result of the first': async testbed => {
      const sim = testbed({ partitions: 2 })
      const { assignor, consumer } = await create(sim).start()
      const first = await assignor!.handOver()
      await consumer.disconnect()
      sim.check('remaining', first.remaining[topic], [0, 1])
      sim.check('second', [await assignor!.handOver()], [first])
    },
  }
}

/** Builds a test of how many of its 4 partitions a member with this second assigner revokes when another joins. */
const revokesBeside = (second: NonNullable<ServiceOptions['alsoLists']>[number], expected: number) =>
  withoutStock(async testbed => {
    const sim = testbed({ partitions: 4 })
    const revoked: number[] = []
    const assignor: AssignorOptions = { onPartitionsRevoked: ({ partitions }) => revoked.push(...partitions[topic]!) }
    await sim.service({ ...quick, alsoLists: [second], assignor }).start()
    sim.check('moved', await movedBy(sim, () => sim.service(quick).start()), 2)
    sim.check('revoked', revoked.length, expected)
  })

const scripts: Scripts = {
  "with kafkajs' roundRobin as its second assigner, a member revokes only what moves": revokesBeside('stock', 2),
  'with rangeAssignor as its second assigner, a member revokes everything': revokesBeside('range', 4),
}
for (const [name, mode] of Object.entries(modes))
  for (const [promise, script] of Object.entries(promisesIn(mode)))
    scripts[`${promise} (mode: ${name})`] = withoutStock(script)
export default scripts
