// Rolling deploys of a service that already sets `partitionAssigners`, as docs/migrating.md describes them.
import type * as kafkajs from 'kafkajs'
import type { RebalanceReport } from '../../../../src'
import type { Assigner, Service, ServiceOptions } from '../../driver/service'
import { quick, range, sleep, sum, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

/** 'sticky' stands for the plain assigner here, and 'foreign' for the service's own. */
type List = [Assigner, ...Assigner[]]

async function start(sim: Testbed, list: List, options?: ServiceOptions): Promise<Service> {
  const [first, ...alsoLists] = list
  sim.assigner = first
  const pod = sim.service({ ...quick, alsoLists, defaultLoop: true, ...options })
  void pod.start()
  await sleep(5000)
  return pod
}

async function deploy(sim: Testbed, list: List): Promise<Service> {
  const old = sim.services.slice(-2)
  for (const i of range(2)) await start(sim, list).then(() => old[i]?.consumer.disconnect())
  await sleep(5000)
  return sim.services.at(-1)!
}

const complaintsOf = ({ lines }: Service) => lines.filter(({ event, label }) => event && label !== 'INFO')

const twoDeploysAndBack =
  (ours: Assigner, protocol: string): Script =>
  async testbed => {
    const sim = testbed({ partitions: 6 })
    const end = sim.stream(200)
    const lists: List[] = [['foreign'], [ours, 'foreign'], [ours], [ours, 'foreign'], ['foreign']]
    const protocols = []
    for (const list of lists) protocols.push(await deploy(sim, list).then(() => sim.group.protocol))
    end()
    await sleep(5000)
    sim.check('protocols', protocols, ['Foreign', protocol, protocol, protocol, 'Foreign'])
    const events = new Set(sim.services.flatMap(complaintsOf).map(({ event }) => event))
    sim.check('warnings', [...events], ours === 'cooperative' ? ['fallback-to-kafkajs'] : [])
    sim.expect({ unhandled: 0, duplicates: 0, crashes: 0, members: 2 })
  }

/** While the assignors differ, the group has kafkajs' protocol, under which this package's members send claims too. */
const countsMoves =
  (from: List, to: List, { pods = 3, partitions = 30, newestFirst = false } = {}): Script =>
  async testbed => {
    const sim = testbed({ partitions })
    const end = sim.stream(200)
    const owners = new Map<number, string>()
    const counts = { moved: 0, inMetrics: 0 }
    const onRebalance = ({ assigned, memberId, countedMoves }: RebalanceReport) => {
      counts.inMetrics += countedMoves
      for (const id of assigned[topic] ?? []) {
        if ((owners.get(id) ?? memberId) !== memberId) counts.moved++
        owners.set(id, memberId)
      }
    }
    const old: Service[] = []
    for (const _ of range(pods)) old.push(await start(sim, from, { assignor: { onRebalance } }))
    for (const pod of newestFirst ? old.toReversed() : old) {
      await start(sim, to, { assignor: { onRebalance } })
      sim.check(`protocol beside ${pod.name}`, sim.group.protocol, 'RoundRobinAssigner')
      await pod.consumer.disconnect()
      await sleep(5000)
    }
    end()
    await sleep(5000)
    const lines = sim.services.flatMap(pod => pod.lines).filter(({ event }) => event === 'rebalance')
    sim.check('moves', counts.moved, moved => moved >= partitions)
    sim.check('moves in the log', sum(lines.map(({ moved }) => Number(moved))), counts.moved)
    sim.check('moves in the metrics', counts.inMetrics, counts.moved)
    sim.check('protocol afterwards', sim.group.protocol === 'RoundRobinAssigner', to[0] === 'stock')
    sim.expect({ unhandled: 0, crashes: 0, members: pods })
  }

const countsNoMovesBesideStock: Script = async testbed => {
  const sim = testbed({ partitions: 6 })
  const reports: RebalanceReport[] = []
  const leader = await start(sim, ['sticky'], { assignor: { onRebalance: report => void reports.push(report) } })
  await start(sim, ['stock'])
  await start(sim, ['cooperative'])
  const { message } = leader.lines.findLast(({ event }) => event === 'rebalance')!
  sim.check('blames stock kafkajs', message.endsWith('because a member runs stock kafkajs'), true)
  sim.check('moves in the metrics', sum(reports.map(({ countedMoves }) => countedMoves)), 0)
}

type Change = (assigner: kafkajs.Assigner, called: () => void) => kafkajs.Assigner

const withOwn =
  (method: 'assign' | 'protocol'): Change =>
  (assigner, called) => ({
    ...assigner,
    [method](argument: never) {
      called()
      return assigner[method](argument)
    },
  })

const changedInPlace: Change = (assigner, called) => Object.assign(assigner, withOwn('assign')({ ...assigner }, called))

/** The service lists an object that it has made from one of this package's assigners. */
const wrapped =
  (ours: Assigner, change: Change, expected: { isCalled: boolean; warnings: string[] }): Script =>
  async testbed => {
    const sim = testbed({ partitions: 2, records: 3 })
    let isCalled = false
    const wrap: ServiceOptions['wrap'] = factory => config => change(factory(config), () => (isCalled = true))
    const warnings = complaintsOf(await start(sim, [ours], { wrap })).map(({ event, reason }) => `${event} ${reason}`)
    sim.check("the service's method is called", isCalled, expected.isCalled)
    sim.check('warnings', warnings, expected.warnings)
    sim.expect({ unhandled: 0, crashes: 0 })
  }

const asCustom = { isCalled: true, warnings: ['fallback-to-kafkajs custom-assigner'] }

const wrappedWithCallback: Script = async testbed => {
  const sim = testbed()
  const wrap: ServiceOptions['wrap'] = factory => config => withOwn('assign')(factory(config), () => {})
  const error = await sim.start({}, { wrap, assignor: { onPartitionsRevoked() {} } }).catch(error => error)
  sim.check('refusal', [error.code, /custom assigner/.test(error.message)], ['STICKY_ERR_INVALID_OPTION', true])
}

/** The old pods list round robin before their own assigner, so the group has never used the latter. */
const replacesLongList =
  (list: List, protocol: string): Script =>
  async testbed => {
    const sim = testbed({ partitions: 6 })
    await deploy(sim, ['stock', 'foreign'])
    await start(sim, list)
    await start(sim, list)
    await sim.services[0]!.consumer.disconnect()
    await sleep(5000)
    sim.check('protocol during the deploy', sim.group.protocol, protocol)
  }

const isRefused =
  (ours: Assigner): Script =>
  async testbed => {
    const sim = testbed({ partitions: 6 })
    await deploy(sim, ['foreign'])
    const { lines } = await start(sim, [ours])
    const first = lines.find(({ event, message }) => event || /Crash/.test(message))
    sim.check('first line', [first?.label, first?.event], ['ERROR', 'protocol-refused'])
    sim.check('says where to list the assigner', /after this package's assignor/.test(first!.message), true)
    // A bare eager assignor refuses a later cooperative assignor.
    sim.check('names keepKafkaJSLoop', /keepKafkaJSLoop: true/.test(first!.message), ours === 'sticky')
  }

const warns =
  (list: List, expected: string[]): Script =>
  async testbed => {
    const sim = testbed({ partitions: 6 })
    await deploy(sim, [list[0]])
    const warnings = complaintsOf(await deploy(sim, list))
    const named = warnings.map(({ event, assigner }) => `${event} ${assigner}`)
    sim.check('warnings', named, expected)
    const citing = (pattern: RegExp) => warnings.filter(({ message }) => pattern.test(message)).length
    const ofCustom = list.includes('foreign') ? expected.length : 0
    sim.check('pointers to the guide', [citing(/migrating/), citing(/package's repository/)], [ofCustom, ofCustom])
    sim.check('suggestions of keepKafkaJSLoop', citing(/keepKafkaJSLoop/), 0)
  }

const scripts: Scripts = {
  'two deploys replace a custom assigner with the plain one, and two roll back': twoDeploysAndBack('sticky', 'sticky'),
  'two deploys replace a custom assigner with the cooperative one, and two roll back': twoDeploysAndBack(
    'cooperative',
    'cooperative-sticky',
  ),
  'a deploy from the plain assigner to the cooperative one counts every move': countsMoves(['sticky'], ['cooperative']),
  'its rollback counts every move': countsMoves(['cooperative'], ['sticky']),
  'a rollback counts every move while a cooperative pod leads': countsMoves(['cooperative'], ['sticky'], {
    newestFirst: true,
  }),
  'a deploy from range to sticky counts every move': countsMoves(['range'], ['sticky']),
  'a deploy with more pods than partitions counts every move': countsMoves(['sticky'], ['cooperative'], {
    pods: 4,
    partitions: 3,
  }),
  'a group that lists roundRobin first counts every move': countsMoves(['stock', 'sticky'], ['stock', 'sticky']),
  'no move is counted beside stock kafkajs': countsNoMovesBesideStock,
  'an assignor with another assign() is a custom assigner': wrapped('cooperative', withOwn('assign'), asCustom),
  'an assignor with another protocol() is a custom assigner': wrapped('cooperative', withOwn('protocol'), asCustom),
  'an assignor that was changed in place is a custom assigner': wrapped('cooperative', changedInPlace, asCustom),
  'an assignor with another assign() refuses a partition callback': wrappedWithCallback,
  'a mere copy of an assignor is no custom assigner': wrapped('cooperative', assigner => ({ ...assigner }), {
    isCalled: false,
    warnings: [],
  }),
  "kafkajs' loop calls the other assign() of a plain assigner": wrapped('sticky', withOwn('assign'), {
    isCalled: true,
    warnings: [],
  }),
  'the group keeps its assigner during a deploy with the whole old list': replacesLongList(
    ['sticky', 'stock', 'foreign'],
    'RoundRobinAssigner',
  ),
  'the group changes its assigner during a deploy with a part of the old list': replacesLongList(
    ['sticky', 'foreign'],
    'Foreign',
  ),
  'a plain pod that the group refuses says what to do before it crashes': isRefused('sticky'),
  'a cooperative pod that the group refuses says what to do': isRefused('cooperative'),
  'one warning names a custom assigner before the plain one': warns(
    ['foreign', 'sticky'],
    ['assignor-not-first Foreign'],
  ),
  'one warning names a custom assigner before the cooperative one': warns(
    ['foreign', 'cooperative'],
    ['fallback-to-kafkajs Foreign', 'assignor-not-first Foreign'],
  ),
  'one warning names roundRobin before the plain assigner': warns(
    ['stock', 'sticky'],
    ['assignor-not-first RoundRobinAssigner'],
  ),
  'roundRobin before the cooperative assignor needs no warning': warns(['stock', 'cooperative'], []),
}

export default Object.fromEntries(
  Object.entries(scripts).map(([name, script]) => [`assigner lists: ${name}`, withoutStock(script)]),
)
