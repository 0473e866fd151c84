/**
 * Preloaded into an example, gives its consumer the group `GROUP_ID`. With `KILL_AFTER`, kills the process when the
 * handler has finished that many records, so that the last of them is certain to be uncommitted.
 */
import { createRequire } from 'node:module'

const { Kafka }: typeof import('kafkajs') = createRequire(process.argv[1]!)('kafkajs')
const create = Kafka.prototype.consumer
Kafka.prototype.consumer = function (config) {
  const consumer = create.call(this, { ...config, groupId: process.env.GROUP_ID! })
  const { run } = consumer
  let handled = 0
  consumer.run = options =>
    run({
      ...options,
      async eachMessage(payload) {
        await options!.eachMessage!(payload)
        if (++handled === Number(process.env.KILL_AFTER)) process.kill(process.pid, 'SIGKILL')
      },
    })
  return consumer
}
