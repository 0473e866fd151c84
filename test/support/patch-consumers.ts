import { createRequire } from 'node:module'
import type { ConsumerRunConfig } from 'kafkajs'

/** For a file that is preloaded into an example: gives each consumer another group, and changes its `run()` options. */
export function patchConsumers(
  groupId: () => string,
  changes: (options: ConsumerRunConfig) => ConsumerRunConfig,
): void {
  // An example with packages of its own has another copy of kafkajs.
  // The thread of a loader such as tsx also runs this file, and has no arguments.
  const { Kafka }: typeof import('kafkajs') = createRequire(process.argv[1] ?? __filename)('kafkajs')
  const create = Kafka.prototype.consumer
  Kafka.prototype.consumer = function (config) {
    const consumer = create.call(this, { ...config, groupId: groupId() })
    const { run } = consumer
    consumer.run = (options = {}) => run({ ...options, ...changes(options) })
    return consumer
  }
}
