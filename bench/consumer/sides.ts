/** What `npm run bench:consumer -- --other-clients` compares. docs/benchmarks.md gives the reasons for the settings. */
import type { ConsumerRunConfig } from 'kafkajs'
import { installConfluent, installPlatformatic } from '../../test/support/other-clients'
import type { Contender } from '../live/measured'

/** A client other than kafkajs: the folder of its package, and the consumer options that differ from its defaults. */
export interface OtherClient {
  name: 'confluent' | 'platformatic'
  folder: string
  settings?: object
}

export type Client = Contender | OtherClient

interface Side {
  title: string
  client: Client
  /** Options of `consumer.run()` that this side adds to each row. */
  run?: ConsumerRunConfig
}

/** Installs the other clients, and returns a side for each column of the table. */
export async function allSides(): Promise<Record<string, Side>> {
  const confluent: OtherClient = { name: 'confluent', folder: await installConfluent() }
  const platformatic: OtherClient = { name: 'platformatic', folder: await installPlatformatic() }
  return {
    stock: { title: 'kafkajs', client: 'stock' },
    ours: { title: 'this package', client: 'ours' },
    // Shows what the commit after each batch costs. The other clients, when tuned, commit only every 5 s.
    'ours-no-commits': { title: 'this package, no commits', client: 'ours', run: { autoCommit: false } },
    confluent: { title: 'Confluent', client: confluent },
    'confluent-tuned': { title: 'Confluent, tuned', client: { ...confluent, settings: tuned.confluent } },
    platformatic: { title: 'Platformatic', client: platformatic },
    'platformatic-tuned': { title: 'Platformatic, tuned', client: { ...platformatic, settings: tuned.platformatic } },
  }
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
