/** Helpers for the child processes whose CPU and memory the benchmarks measure. */
import type { ConsumerConfig } from 'kafkajs'
import type { KafkaAddress } from '../../test/support/kafka'
import { routedSockets } from '../../test/support/proxy'

/** `ours` is kafkajs with this package's cooperative assignor, and `stock` is kafkajs without it. */
export type Contender = 'stock' | 'ours'

/** Returns the CPU seconds that this process has used so far: user and system time of all its threads. */
export function cpuSeconds(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1e6
}

// The peak memory is found by sampling the resident set size every 50 ms. The operating system's own peak (maxRSS)
// would be wrong, because on Linux a child process inherits that value from its parent.
let peakBytes = 0
setInterval(() => (peakBytes = Math.max(peakBytes, process.memoryUsage.rss())), 50)
export const peakMegabytes = () => Math.max(peakBytes, process.memoryUsage.rss()) / 2 ** 20

/** What a measured consumer connects to, and as which contender. */
export interface Target {
  /** `plain` is kafkajs with `stickyAssignor()`. */
  contender: Contender | 'plain'
  broker: string
  groupId: string
  clientId?: string
  credentials?: KafkaAddress['credentials']
  routes?: Record<number, number>
  /** Options for the package's cooperative assignor. */
  options?: object
}

export function consumerOf(target: Target, config?: Partial<ConsumerConfig>) {
  const { contender, broker, groupId, clientId = 'kafkajs', routes, options } = target
  // A process loads only the client that it measures, so that no other's code counts as its memory.
  const { Kafka, logLevel }: typeof import('kafkajs') = require('kafkajs')
  const sticky: typeof import('../../src') | false = contender !== 'stock' && require('kafkajs-sticky-assignor')
  // kafkajs' default connection timeout of one second is too short when hundreds of consumers connect at once.
  const client = { brokers: [broker], clientId, connectionTimeout: 10_000, logLevel: logLevel.NOTHING }
  const kafka = new Kafka({ ...client, ...target.credentials, ...(routes && { socketFactory: routedSockets(routes) }) })
  const assignor =
    sticky && (contender === 'plain' ? sticky.stickyAssignor() : sticky.cooperativeStickyAssignor(options))
  const assigners = assignor && { partitionAssigners: [assignor] }
  return kafka.consumer({ groupId, ...config, ...assigners })
}

export type Commands = Record<string, (argument: never) => unknown>

/** Runs the commands that the parent process sends through child.ts, and exits when the parent does. */
export function serve(commands: Commands): void {
  process.on('message', async ({ command, argument }: { command: string; argument: never }) =>
    process.send!({ result: await commands[command]!(argument) }),
  )
  process.on('disconnect', () => process.exit())
}
