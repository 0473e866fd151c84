/** What `npm run bench:deploy` compares. bench/README.md gives the reasons for the settings of Confluent's client. */
import type { MemberConfig } from '../../test/support/member/protocol'
import { kafkajsMember } from '../../test/support/member-process'
import { confluentMember, installNode } from '../../test/support/other-clients'
import { select } from '../live/page'

export interface Side {
  title: string
  /** The command line of a pod. */
  command: string[]
  config: Partial<
    Pick<MemberConfig, 'assigner' | 'defaultLoop' | 'withoutWarmUp' | 'handOver' | 'pausesToLoad' | 'properties'>
  >
}

export function kafkajsSides(node = process.execPath): Record<'stock' | 'cooperative-warm-up', Side> {
  const command = [node, kafkajsMember()]
  return {
    stock: { title: 'kafkajs', command, config: { assigner: 'stock' } },
    'cooperative-warm-up': {
      title: 'this package with `handOver()` and `onWarmUp`',
      command,
      config: { assigner: 'cooperative-sticky' },
    },
  }
}

const heartbeatMs = '500'

/** With KIP-848, the broker sets the heartbeat interval. These properties do not affect the other sides. */
export const brokerProperties = {
  'group.consumer.heartbeat.interval.ms': heartbeatMs,
  'group.consumer.min.heartbeat.interval.ms': heartbeatMs,
}

const tuned = (properties: Record<string, string>) => ({
  pausesToLoad: true,
  properties: { 'auto.commit.interval.ms': '100', 'fetch.wait.max.ms': '100', ...properties },
})

/** Returns the named sides of `--other-clients`, or all, and installs what they need. All run on the same Node. */
export async function installSides(names?: string[]): Promise<[string, Side][]> {
  const { stock, 'cooperative-warm-up': ours } = kafkajsSides(await installNode())
  const needsConfluent = names?.some(name => name.startsWith('confluent')) ?? true
  const command = needsConfluent ? await confluentMember() : []
  const all: Record<string, Side> = {
    stock,
    sticky: {
      ...ours,
      title: '`stickyAssignor()`',
      config: { assigner: 'sticky', defaultLoop: true, withoutWarmUp: true, handOver: false },
    },
    cooperative: { ...ours, title: 'this package', config: { ...ours.config, withoutWarmUp: true, handOver: false } },
    'cooperative-hand-over': {
      ...ours,
      title: 'this package with `handOver()`',
      config: { ...ours.config, withoutWarmUp: true },
    },
    'cooperative-warm-up': ours,
    confluent: { title: 'Confluent', command, config: {} },
    'confluent-tuned': { title: 'Confluent, tuned', command, config: tuned({ 'heartbeat.interval.ms': heartbeatMs }) },
    'confluent-848': { title: 'Confluent, tuned, KIP-848', command, config: tuned({ 'group.protocol': 'consumer' }) },
  }
  return select(all, names)
}
