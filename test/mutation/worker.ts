// A process that runs simulations with the mutants that tests.ts names. Its argument is the instrumented package.
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { execute } from '../simulation/runner/execute'
import { isOurs, type Task } from '../simulation/runner/tasks'

export interface Request {
  task: Task
  ids: string[]
  limitSeconds: number
}

const folder = process.argv[2]!
const { activate } = require(join(folder, 'test/mutation/switch.cjs'))
const spent = () => process.cpuUsage().user / 1e6

// A thread kills the process when a run has used up its CPU time, because a mutant can block the event loop.
const deadline = new Float64Array(new SharedArrayBuffer(8)).fill(Infinity)
const watchdog = `setInterval(() => {
  if (process.cpuUsage().user / 1e6 > require('node:worker_threads').workerData[0]) process.kill(process.pid, 'SIGKILL')
}, 200)`
new Worker(watchdog, { eval: true, workerData: deadline }).unref()

process.on('message', async ({ task, ids, limitSeconds }: Request) => {
  const since = spent()
  deadline[0] = since + limitSeconds
  activate(ids)
  const { violations } = await execute(task, folder)
  deadline[0] = Infinity
  process.send?.({ failure: violations.find(({ kind }) => isOurs(kind))?.kind, seconds: spent() - since })
})
