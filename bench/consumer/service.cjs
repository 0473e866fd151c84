// The child process that `npm run bench:consumer` measures. It runs one consumer, configured by a `Service` of rows.ts.
const { setTimeout: sleep } = require('node:timers/promises')
const { cpuSeconds, now, peakMegabytes, serve } = require('../live/measured.cjs')
const clients = require('./clients.cjs')

let finish
const figures = new Promise(resolve => (finish = resolve))

/** Returns a handler that measures `records` records after the first `warmUp`, and then resolves the promise `figures`. */
function handlerFor({ service: { delay }, records, warmUp = 0, timestamped }) {
  const snapshot = () => ({ ms: now(), cpu: cpuSeconds() })
  const waits = []
  let start = snapshot()
  let handled = -warmUp
  let calls = 0
  return async (partition, messages) => {
    if (handled >= records) return
    const slow = delay && (delay.partition ?? partition) === partition
    if (handled < 0) start = snapshot()
    else if (timestamped && !slow) for (const { value } of messages) waits.push(now() - Number(value))
    if (slow && ++calls % delay.everyCalls === 0) await sleep(delay.ms)
    handled += messages.length
    if (handled < records) return
    finish({
      recordsPerSecond: (handled * 1000) / (now() - start.ms),
      cpuPerRecord: ((cpuSeconds() - start.cpu) * 1e6) / handled,
      p99Wait: waits.sort((a, b) => a - b)[Math.floor(waits.length * 0.99)],
      peakMemory: peakMegabytes(),
    })
  }
}

serve({
  async start(job) {
    const run = await clients[job.contender](job)
    await run(handlerFor(job))
  },
  figures: () => figures,
})
