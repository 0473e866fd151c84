// A slow line and a blocked process cause no timeouts, and hide no broken connection.
import type { Service } from '../../driver/service'
import type { Link } from '../../runtime/network'
import { atMost, below, sasl, sleep } from '../helpers'
import { type Scripts, withoutStock } from '../script'
import type { Testbed } from '../testbed'

const requestTimeout = 30_000
const blockMs = 8000

/** Makes the pod's connections for fetching take turns on one line, with a tenth of a second each. */
function throttle(sim: Testbed, { process }: Service, bytesPerSecond: number) {
  const turnBytes = bytesPerSecond / 10
  let freeAt = 0
  const slowDown = (link: Link) => {
    const pieces: Buffer[] = []
    const sendNext = () => {
      if (pieces.length === 0 || link.socket.destroyed) return
      freeAt = Math.max(freeAt, sim.now) + (1000 * pieces[0]!.length) / bytesPerSecond
      sim.clock.at(freeAt, null, link.id, () => {
        Object.getPrototypeOf(link).respond.call(link, pieces.shift())
        sendNext()
      })
    }
    link.respond = bytes => {
      const isIdle = pieces.length === 0
      for (let at = 0; at < bytes.length; at += turnBytes) pieces.push(bytes.subarray(at, at + turnBytes))
      if (isIdle) sendNext()
    }
  }
  const { onRequest } = process
  process.onRequest = (api, link) => {
    if (api === 'Fetch' && !Object.hasOwn(link, 'respond')) slowDown(link)
    onRequest?.(api, link)
  }
}

/** Starts a pod with a backlog of 48 MB. Returns the times of its REQUEST_TIMEOUT events, as they come. */
async function startBehindLine(sim: Testbed, bytesPerSecond: number): Promise<number[]> {
  sim.fill(10, { batches: 40, size: 10_000 })
  const pod = sim.service({ client: { requestTimeout } })
  const timeouts: number[] = []
  pod.consumer.on(pod.consumer.events.REQUEST_TIMEOUT, () => timeouts.push(sim.now))
  throttle(sim, pod, bytesPerSecond)
  await pod.start({ eachMessage: () => sleep(2) })
  return timeouts
}

export default {
  'slow line: a backlog comes over 4 Mbit/s as soon as with stock': async testbed => {
    const sim = testbed({ partitions: 12 })
    const timeouts = await startBehindLine(sim, 500_000)
    sim.check('drainMs', await sim.until(() => sim.unhandled === 0, 300_000), atMost(1.1))
    sim.check('timeouts', timeouts.length, 0)
  },
  'slow line: a response may take longer than requestTimeout to arrive': withoutStock(async testbed => {
    const sim = testbed({ partitions: 12 })
    const timeouts = await startBehindLine(sim, 100_000)
    sim.check('drainMs', await sim.until(() => sim.unhandled === 0, 900_000), below(1.1 * 480_000))
    sim.check('timeouts', timeouts.length, 0)
  }),
  'slow line: a trickle times out as soon as with stock': async testbed => {
    const sim = testbed({ partitions: 12 })
    const timeouts = await startBehindLine(sim, 2000)
    sim.check('firstEventMs', await sim.until(() => timeouts.length > 0), atMost(1, 1500))
  },

  'blocked process: a socket opens although a block comes before each of its round trips': withoutStock(
    async testbed => {
      const sim = testbed({ latency: 10 })
      const pod = await sim.start({}, { client: { sasl, requestTimeout }, sessionTimeout: 600_000 })
      const block = () => (sim.clock.now += 2 * requestTimeout)
      await new Promise(resolve => pod.atNext('Fetch', link => resolve(link.reset(true))))
      const old = new Set(sim.network.links)
      const find = () => [...sim.network.links].find(link => !old.has(link))
      while (!find()) await sleep(1)
      const opening = find()!
      pod.onRequest = (api, link) => link === opening && api !== 'Fetch' && block()
      block()
      sim.send()
      await sleep(5 * 2 * requestTimeout)
      sim.check('requests', [...opening.apis], ['ApiVersions', 'SaslHandshake', 'SaslAuthenticate', 'Fetch'])
      sim.check('has timed out', pod.hasLogged(/timeout|timed out|no response|no result/i), false)
      sim.expect({ unhandled: 0 })
    },
  ),
  'blocked process: blocks that barely outlast the wait for a response close no socket': withoutStock(async testbed => {
    const sim = testbed({ partitions: 30, records: 1 })
    const pod = await sim.start({ eachMessage: () => void (sim.clock.now += 7000) })
    await sleep(300_000)
    sim.check('has given up', pod.hasLogged(/no response/), false)
    sim.expect({ unhandled: 0, duplicates: 0 })
  }),
  'blocked process: a dead socket is replaced although the blocks never end': withoutStock(async testbed => {
    const sim = testbed()
    const pod = await sim.start({}, { client: { requestTimeout }, sessionTimeout: 300_000 })
    await new Promise(resolve => pod.atNext('Fetch', link => resolve((link.isBlackholed = true))))
    const block = () => {
      pod.process.freeze(blockMs)
      if (sim.unhandled > 0) sim.clock.at(sim.now + blockMs + 20, null, 0, block)
    }
    await sleep(100).then(() => sim.send())
    block()
    sim.check('waitMs', await sim.until(() => sim.unhandled === 0, 300_000), below(3 * requestTimeout))
  }),
} satisfies Scripts
