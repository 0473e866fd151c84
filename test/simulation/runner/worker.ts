// A worker process: runs the tasks that pool.ts sends, one at a time.
import { Worker } from 'node:worker_threads'
import { progress } from '../runtime/clock'
import type { Entry } from '../runtime/transcript'
import { firstDifference } from './difference'
import { execute, transcribe } from './execute'
import { hangSignals, type Request } from './tasks'

// A watchdog thread kills this process when one event has used 10 s of CPU time, a sign of an endless loop. The
// signal tells pool.ts who is to blame: the hangs of a stock kafkajs consumer do not fail the test. CPU time is used
// because a busy machine would also hit a wall-clock limit.
const watchdog = `
const { workerData: progress } = require('node:worker_threads')
const { ours, stock } = ${JSON.stringify(hangSignals)}
const spent = () => process.cpuUsage().user / 1e6
let [last, since] = [-1, spent()]
setInterval(() => {
  const events = Atomics.load(progress, 0)
  if (events !== last) [last, since] = [events, spent()]
  else if (spent() - since > 10) process.kill(process.pid, Atomics.load(progress, 1) ? stock : ours)
}, 1000)`
new Worker(watchdog, { eval: true, workerData: progress }).unref()

process.on('message', async ({ task, module, otherModule }: Request) => {
  const entries: Entry[] = []
  const result = await execute(task, module, task.twice || otherModule ? { entries } : {})
  if (task.twice) {
    const again: Entry[] = []
    const { events } = await execute(task, module, { entries: again })
    const difference = firstDifference(entries, again)
    const text = `${result.events} and ${events} events\n${difference ?? ''}`
    if (difference || events !== result.events) result.violations.push({ kind: 'not deterministic', text })
  }
  if (otherModule && !('against' in task))
    result.difference = firstDifference(entries, await transcribe(task, otherModule))
  process.send?.(result)
})
