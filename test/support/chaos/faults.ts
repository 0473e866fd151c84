/** The faults of a chaos run. Each fault function breaks something, and resolves when the fault is over. */
import { createHash } from 'node:crypto'
import type { KafkaNode, RunningKafka } from '../kafka'
import type { BrokerProxy, Impairment } from '../proxy'
import { now, seconds, sleep } from '../wait'
import { controllerOf, coordinatorOf, inSync } from './cluster'
import { gracePeriodMs, podNames, type Service, sessionTimeout } from './service'

/** Faults add partitions to this topic, but never delete it. */
export const mainTopic = 'chaos'

/** The consumers' `metadataMaxAge` if topic faults are on. Each topic fault waits this long, so that they notice it. */
export const topicChangeMs = 15_000

/** A seeded random number generator: the same seed gives the same choices, so a run's faults can be repeated. */
export class Random {
  private draws = 0

  constructor(private readonly seed: string) {}

  between(least: number, most: number): number {
    const bits = createHash('sha256')
      .update(`${this.seed} ${this.draws++}`)
      .digest()
      .readUInt32BE()
    return least + (bits / 2 ** 32) * (most - least)
  }

  pick<const T>(items: readonly T[]): T {
    return items[Math.floor(this.between(0, items.length))]!
  }
}

export interface FaultContext {
  /** Has `credentials` that send the producer and the admin clients through `proxies`. */
  kafka: RunningKafka
  proxies: BrokerProxy[]
  services: Service[]
  random: Random
  /** Faults are injected for one minute at a time. This is when the current minute ends, in ms of `now()`. */
  end: number
  announce(fault: string): void
}

/** Picks a fault's duration in ms: up to twice the session timeout, so about half the faults let a session expire. */
const duration = ({ random, end }: FaultContext): number =>
  Math.max(0, Math.min(random.between(500, 2 * sessionTimeout), end - now()))

/** The Java pod gets no blocked event loop and no network fault: it has no event loop, and does not use the proxies. */
const nodePods = podNames.filter(name => name !== 'java')

const inEachGroup = ({ services }: FaultContext, fault: (service: Service) => Promise<void>) =>
  Promise.all(services.map(fault))

async function member(context: FaultContext): Promise<void> {
  const { random, services, announce } = context
  // Pods whose consumer has crashed for good are restarted here, between two member faults. A restart during a fault
  // could replace the very process that the fault is killing or freezing.
  await Promise.all(services.map(service => service.restartDeadPods()))
  const kind = random.pick(['stop', 'kill', 'freeze', 'block'])
  const name = random.pick(kind === 'block' ? nodePods : podNames)
  const ms = duration(context)
  announce(`${kind} member ${name} for ${seconds(ms)}`)
  await inEachGroup(context, async service => {
    const member = service.group.member(name)
    if (kind === 'block') return member.call('block', ms)
    if (kind === 'freeze') {
      member.pause()
      await sleep(ms)
      return member.resume()
    }
    await Promise.all([kind === 'stop' ? member.terminate(gracePeriodMs) : member.kill(), sleep(ms)])
    await service.startPod(name)
  })
}

async function link(context: FaultContext): Promise<void> {
  const { random, kafka, announce } = context
  const name = random.pick(nodePods)
  const kind = random.pick(['cut', 'reset', 'delay', 'throttle', 'stall'])
  const scope = random.pick(kind === 'cut' ? ['the link', 'all links'] : ['a connection', 'the link', 'all links'])
  const { id } = await findNode(context, random.pick(['broker', 'coordinator']))
  const which = random.between(0, 1)
  const impairments = {
    delay: { delayMs: random.between(50, 1500) },
    throttle: { bytesPerSecond: random.between(500, 5000) },
    stall: { stalled: true },
  } satisfies Record<string, Impairment>
  const ms = duration(context)
  const ids = scope === 'all links' ? kafka.nodes.map(node => node.id) : [id]
  announce(`${kind} ${scope} of ${name} to broker ${ids}${kind === 'reset' ? '' : ` for ${seconds(ms)}`}`)
  await inEachGroup(context, async ({ proxies }) => {
    const links = ids.map(each => proxies.get(name)![each - 1]!)
    const connections = [...links[0]!.connections]
    const targets = scope === 'a connection' ? connections.splice(Math.floor(which * connections.length), 1) : links
    if (kind === 'reset') {
      for (const target of targets) target.reset()
    } else if (kind === 'cut') {
      for (const each of links) each.close()
      await sleep(ms)
      await Promise.all(links.map(each => each.open()))
    } else {
      for (const target of targets) target.impairment = impairments[kind]
      await sleep(ms)
      // End the impairment, except for a single stalled connection. That one stays stalled for good, as if a firewall
      // had silently dropped it, so the client has to time out and reconnect.
      if (kind !== 'stall' || scope !== 'a connection') for (const target of targets) target.impairment = {}
    }
  })
}

async function broker(context: FaultContext): Promise<void> {
  const { random, kafka, announce } = context
  const kind = random.pick(['stop', 'kill', 'freeze'])
  const role = random.pick(roles)
  const node = await findNode(context, role)
  const ms = duration(context)
  announce(`${kind} ${role} ${node.id} for ${seconds(ms)}`)
  if (kind === 'freeze') return freeze(context, node, ms)
  await Promise.all([node[kind](), sleep(ms)])
  await node.start()
  await inSync(kafka, mainTopic)
}

/**
 * Freezes the broker with SIGSTOP. Meanwhile the producer's proxy to that broker refuses connections, so that the
 * producer fails fast and keeps writing to the other brokers. If the producer hung, there would be no records to show
 * whether the consumers hang too.
 */
async function freeze({ kafka, proxies }: FaultContext, node: KafkaNode, ms: number): Promise<void> {
  const proxy = proxies[node.id - 1]!
  proxy.close()
  await node.pause()
  await sleep(ms)
  await node.resume()
  await proxy.open()
  await inSync(kafka, mainTopic)
}

/** Adds a partition to the main topic or deletes a temporary topic, at most once a minute to keep partitions few. */
async function topic({ random, services, end, announce }: FaultContext): Promise<void> {
  const { group } = services[0]!
  const { topics } = group.producer
  await sleep(random.between(0, Math.max(0, end - now() - topicChangeMs)))
  const temporary = [...topics.keys()].find(name => name !== mainTopic)
  const deletes = temporary && random.pick([true, false])
  announce(deletes ? `delete topic ${temporary}` : `grow topic ${mainTopic}`)
  await (deletes ? group.deleteTopic(temporary, { drain: false }) : group.grow(mainTopic, topics.get(mainTopic)! + 1))
  await sleep(Math.max(topicChangeMs, end - now()))
}

/** run.ts calls each of these in a loop of its own, so faults overlap only if they are of different kinds. */
export const faults = { member, link, broker, topic }

export const longFreezeMs = 35_000

/** Freezes a broker beyond kafkajs' request timeout of 30 s. No other fault runs meanwhile, to isolate its effect. */
export async function longFreeze(context: FaultContext): Promise<void> {
  const role = context.random.pick(roles)
  const node = await findNode(context, role)
  context.announce(`freeze ${role} ${node.id} for ${seconds(longFreezeMs)}, and nothing else`)
  await freeze(context, node, longFreezeMs)
}

const roles = ['broker', 'coordinator', 'controller'] as const

async function findNode({ kafka, random }: FaultContext, role: (typeof roles)[number]): Promise<KafkaNode> {
  if (role === 'coordinator') return coordinatorOf(kafka)
  return role === 'controller' ? controllerOf(kafka) : random.pick(kafka.nodes)
}
