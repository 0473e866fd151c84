// Measures the socket counts of docs/maintainers/failures.md, and checks the limits that it gives for quotas.
import type { Service, ServiceOptions } from '../../driver/service'
import { errors } from '../../kafka/protocol'
import { Link } from '../../runtime/network'
import { below, range, sasl, sleep, topic } from '../helpers'
import type { Script, Scripts } from '../script'
import type { Testbed } from '../testbed'

/** The most sockets that docs/maintainers/failures.md allows a member, by the number of brokers they lead to. */
const documented = {
  withoutFaults: (brokers: number) => 3 * brokers + 3,
  withFaults: (brokers: number) => 6 * brokers + 9,
}

/**
 * Starts a member, and keeps the most sockets that it has had at once. Its bootstrap address is another name of broker
 * 1, the coordinator, as behind a load balancer. Stock kafkajs then opens a socket for each of the two names.
 */
async function startCounted(sim: Testbed, options?: ServiceOptions) {
  const most = { inAll: 0, toOneBroker: 0, atTheBroker: 0 }
  const links: Link[] = []
  const socketFactory = ({ host, port, onConnect }: { host: string; port: number; onConnect: () => void }) => {
    const server = host === 'bootstrap' ? sim.cluster.broker(1) : sim.network.servers.get(`${host}:${port}`)
    const link = new Link(sim.network, service.process, server, onConnect)
    links.push(link)
    const isOpen = ({ socket }: Link) => !socket.destroyed
    // A broker notices that a client has closed a socket only once it has answered the last request on it.
    const isCounted = (each: Link) => isOpen(each) || each.peer?.closed === false
    const toServer = links.filter(each => each.server === server)
    most.inAll = Math.max(most.inAll, links.filter(isOpen).length)
    most.toOneBroker = Math.max(most.toOneBroker, toServer.filter(isOpen).length)
    most.atTheBroker = Math.max(most.atTheBroker, toServer.filter(isCounted).length)
    return link.socket as never
  }
  const client = { brokers: ['bootstrap:9092'], sasl, socketFactory }
  const service: Service = sim.service({ client, metadataMaxAge: 5000, ...options })
  // Stock kafkajs opens its second socket for its second Metadata request, as when a service subscribes twice.
  await service.consumer.connect()
  await service.consumer.subscribe({ topics: [/orders/] })
  await service.start()
  return { service, most }
}

type Fault = (sim: Testbed, service: Service) => Promise<unknown>

/** Builds a test in which three members join the counted one and one of them leaves. Then the `fault` begins. */
function countsSockets(brokers: number, fault?: Fault, options?: ServiceOptions): Script {
  return async testbed => {
    const sim = testbed({ brokers, partitions: 24 })
    const { service, most } = await startCounted(sim, options)
    sim.stream(250)
    for (const _ of range(3)) await sim.start().then(() => sleep(3000))
    await sim.services[1]!.consumer.disconnect()
    await sleep(5000)
    // A partition that is resumed while a Fetch waits at the broker needs the second socket for fetching.
    service.consumer.pause([{ topic, partitions: service.assigned.slice(0, 4) }])
    await sleep(6000)
    service.consumer.resume([{ topic }])
    await sleep(1000)
    await fault?.(sim, service)
    await sleep(40_000)
    const limit = fault ? documented.withFaults : documented.withoutFaults
    sim.check('inAll', most.inAll, below(limit(brokers) + 1))
    sim.check('toOneBroker', most.toOneBroker, below(limit(1) + 1))
    sim.check('atTheBroker', most.atTheBroker, below(documented.withFaults(1) + 1))
  }
}

/** The round waits for up to 30 s, which is the killed member's session. */
const longRound: Fault = async sim => {
  sim.kill(sim.services[2]!)
  await sim.start()
}

const faults: Record<string, Fault> = {
  'a round waits for a killed member': longRound,
  async 'the coordinator moves away and back'(sim) {
    for (const id of [2, 1]) await sleep(5000).then(() => sim.cluster.moveCoordinator(id))
  },
  async 'the broker restarts'(sim) {
    await sim.outage(10_000)
  },
  async 'its connections go silent'(sim, service) {
    for (const link of sim.network.links) if (link.process === service.process) link.isBlackholed = true
  },
  async 'a connection breaks and new ones are refused'(sim, service) {
    sim.network.refusals.set(service.name, sim.now + 30_000)
    service.sent('JoinGroup').at(-1)!.link.reset(true)
    await sim.start()
  },
  async 'permissions are denied for 5 s and authentication is slow'(sim, service) {
    service.onRequest = (api, link) => api === 'SaslAuthenticate' && sim.delayResponse(link, 3000)
    Object.assign(sim.cluster.refusals, {
      fetch: errors.topicAuthorizationFailed,
      group: errors.groupAuthorizationFailed,
    })
    await sleep(5000)
    Object.assign(sim.cluster.refusals, { fetch: 0, group: 0 })
  },
}

export default {
  'the sockets of a member, with one broker': countsSockets(1),
  'the sockets of a member, with three brokers': countsSockets(3),
  ...Object.fromEntries(
    Object.entries(faults).map(([when, fault]) => [`the sockets of a member, when ${when}`, countsSockets(3, fault)]),
  ),
  'the sockets of a member, when its session is 10 s and a round waits for a killed member': countsSockets(
    3,
    longRound,
    { sessionTimeout: 10_000 },
  ),
} satisfies Scripts
