/** What `npm run bench:consumer -- --other-clients` compares. bench/README.md gives the reasons for the settings. */
import type { ConsumerConfig, ConsumerRunConfig } from 'kafkajs'
import { installConfluent, installKafkaTs, installPlatformatic } from '../../test/support/other-clients'
import type { Target } from '../live/measured'

/** A client other than kafkajs: the folder of its package, and the consumer options that differ from its defaults. */
export interface OtherClient {
  name: 'confluent' | 'platformatic' | 'kafka-ts'
  folder: string
  settings?: object
}

/** `bare` is the socket of bare-socket.ts, and `memory` stands for from-memory.ts. */
export type Client = Target['contender'] | 'bare' | 'memory' | OtherClient

interface Side {
  title: string
  /** Installs the client, if it is not kafkajs. */
  client(): Client | Promise<Client>
  /** Options of `kafka.consumer()` that this side adds to each row. */
  consumer?: Partial<ConsumerConfig>
  /** Options of `consumer.run()` that this side adds to each row. */
  run?: ConsumerRunConfig
}

const installers = { confluent: installConfluent, platformatic: installPlatformatic, 'kafka-ts': installKafkaTs }
const other = async (name: OtherClient['name'], settings = {}) => ({ name, folder: await installers[name](), settings })

/** A side for each column of the table. */
export const allSides: Record<string, Side> = {
  stock: { title: 'kafkajs', client: () => 'stock' },
  ours: { title: 'this package', client: () => 'ours' },
  // Shows what the commit after each batch costs. The other clients, when tuned, commit only every 5 s.
  'ours-no-commits': { title: 'this package, no commits', client: () => 'ours', run: { autoCommit: false } },
  // The options that docs/recipes.md advises for fewer requests at low traffic.
  'ours-min-bytes': {
    title: 'this package, `minBytes`',
    client: () => 'ours',
    consumer: { minBytes: 65536, maxWaitTimeInMs: 250 },
  },
  confluent: { title: 'Confluent', client: () => other('confluent') },
  'confluent-tuned': { title: 'Confluent, tuned', client: () => other('confluent', tuned.confluent) },
  platformatic: { title: 'Platformatic', client: () => other('platformatic') },
  'platformatic-tuned': { title: 'Platformatic, tuned', client: () => other('platformatic', tuned.platformatic) },
  'kafka-ts': { title: 'kafka-ts', client: () => other('kafka-ts') },
}

const tuned = {
  confluent: {
    'fetch.queue.backoff.ms': 10,
    'fetch.message.max.bytes': 2 ** 20,
    'js.consumer.max.cache.size.per.worker.ms': 10,
    'js.consumer.max.batch.size': 1000,
  },
  platformatic: { maxBytes: 2 ** 20, autocommit: 5000 },
}
