// The listeners of REBALANCING and GROUP_JOIN of a random service. Each kind is correct with stock kafkajs.
import { rebalanceEvents } from '../../driver/events'
import type { Service } from '../../driver/service'
import { sleep } from '../helpers'
import type { Spec } from './choices'

/** What listeners can do with their pod. */
interface Pod {
  commit(): Promise<void>
  pause(): void
  resumeAll(): void
}
type Listener = (pod: Pod) => unknown

const waits: Listener = () => sleep(2000)
const commits: Listener = pod => pod.commit().catch(() => {})
const pauses: Listener = pod => pod.pause()
const resumes: Listener = pod => pod.resumeAll()

const listeners: Partial<Record<Spec['listens'], { REBALANCING?: Listener; GROUP_JOIN?: Listener }>> = {
  awaits: { REBALANCING: waits, GROUP_JOIN: waits },
  commits: { REBALANCING: commits },
  pauses: { REBALANCING: pauses, GROUP_JOIN: resumes },
  'commits and pauses': {
    async REBALANCING(pod) {
      await commits(pod)
      pauses(pod)
    },
    GROUP_JOIN: resumes,
  },
  resumes: { GROUP_JOIN: resumes },
  'looks up': {
    async GROUP_JOIN(pod) {
      pauses(pod)
      await sleep(200)
      resumes(pod)
    },
  },
}

export function listen(service: Service, kind: Spec['listens'], pod: Pod): void {
  for (const type of rebalanceEvents) {
    const listener = listeners[kind]?.[type]
    if (listener) service.on(type, () => listener(pod))
  }
}
