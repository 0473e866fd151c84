// A worker process: runs the tasks that pool.ts sends, one at a time.
import { Worker } from 'node:worker_threads'
import { progress } from '../runtime/clock'
import { execute } from './execute'
import type { Task } from './tasks'

// A watchdog thread kills this process when one event has used 10 s of CPU time, a sign of an endless loop. It
// sends SIGTERM if the event is a stock kafkajs consumer's, otherwise SIGKILL. The signal tells pool.ts who is to
// blame: stock's hangs do not fail the test. CPU time is used because a busy machine would also hit a wall-clock limit.
const watchdog = `
const { workerData: progress } = require('node:worker_threads')
const spent = () => process.cpuUsage().user / 1e6
let [last, since] = [-1, spent()]
setInterval(() => {
  const events = Atomics.load(progress, 0)
  if (events !== last) [last, since] = [events, spent()]
  else if (spent() - since > 10) process.kill(process.pid, Atomics.load(progress, 1) ? 'SIGTERM' : 'SIGKILL')
}, 1000)`
new Worker(watchdog, { eval: true, workerData: progress }).unref()

process.on('message', async ({ task, module }: { task: Task; module: string }) => {
  const result = await execute(task, module)
  const { hash } = task.twice ? await execute(task, module) : result
  if (hash !== result.hash) result.violations.push({ kind: 'not deterministic', text: `${result.hash} and ${hash}` })
  process.send?.(result)
})
