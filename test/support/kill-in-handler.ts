/**
 * Preloaded into an example, gives its consumer the group `GROUP_ID`. With `KILL_AFTER`, kills the process when the
 * handler has finished that many records, so that the last of them is certain to be uncommitted.
 */
import { patchConsumers } from './patch-consumers'

let handled = 0
patchConsumers(
  () => process.env.GROUP_ID!,
  options => ({
    async eachMessage(payload) {
      await options.eachMessage!(payload)
      if (++handled === Number(process.env.KILL_AFTER)) process.kill(process.pid, 'SIGKILL')
    },
  }),
)
