// Rolling deploys of a service that already sets `partitionAssigners`, as docs/migrating.md describes them.
import type { Assigner, Service } from '../../driver/service'
import { quick, range, sleep, some } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

/** 'sticky' stands for the plain assigner here, and 'foreign' for the service's own. */
type List = [Assigner, ...Assigner[]]

async function start(sim: Testbed, list: List): Promise<Service> {
  const [first, ...alsoLists] = list
  sim.assigner = first
  const pod = sim.service({ ...quick, alsoLists, defaultLoop: true })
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

const fromPlainToCooperative: Script = async testbed => {
  const sim = testbed({ partitions: 6 })
  const end = sim.stream(200)
  const counts = () =>
    sim.services.flatMap(({ lines }) => lines).filter(({ moved }) => typeof moved === 'number').length
  await deploy(sim, ['sticky'])
  const countsBefore = counts()
  sim.check('counts of moves before the deploy', countsBefore, some)
  for (const old of [...sim.services]) {
    await start(sim, ['cooperative'])
    sim.check(`protocol beside ${old.name}`, sim.group.protocol, 'RoundRobinAssigner')
    sim.check(`counts of moves beside ${old.name}`, counts() - countsBefore, 0)
    await old.consumer.disconnect()
  }
  await sleep(5000).then(end)
  await sleep(5000)
  sim.check('protocol afterwards', sim.group.protocol, 'cooperative-sticky')
  sim.expect({ unhandled: 0, crashes: 0, members: 2 })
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
  'one eager deploy replaces the plain assigner with the cooperative one': fromPlainToCooperative,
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
