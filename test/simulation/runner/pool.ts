import { type ChildProcess, fork } from 'node:child_process'
import { compile } from '../../support/compile'
import type { Request, Result, Task } from './tasks'

interface PoolOptions extends Omit<Request, 'task'> {
  jobs: number
  onResult(task: Task, result: Result): void
  shouldStop(): boolean
}

// Each worker process keeps one CPU core busy. V8's background threads would take CPU time from the other workers, so
// they are turned off. The larger young generation (64 MB) makes garbage collections rarer.
const execArgv = ['--max-semi-space-size=64', '--single-threaded']

/**
 * Runs `tasks` (an iterable; see tasks.ts) in `jobs` worker processes, and calls `onResult(task, result)` after each
 * task. Starts no further task once `shouldStop()` returns true. If a task gets stuck in an endless loop, the watchdog
 * in worker.ts kills that worker process; the task then counts as a violation, and a new worker is started.
 */
export async function runAll(tasks: Task[] | Generator<Task>, { jobs, onResult, shouldStop, ...builds }: PoolOptions) {
  const queue = tasks[Symbol.iterator]()
  const work = async () => {
    let worker: ChildProcess | undefined
    for (const task of queue) {
      if (shouldStop()) break
      if (!worker || worker.signalCode) worker = fork(compile('test/simulation/runner/worker.ts'), { execArgv })
      onResult(task, await request(worker, { task, ...builds }))
    }
    if (worker?.connected) worker.disconnect()
  }
  await Promise.all(Array.from({ length: jobs }, work))
}

function request(worker: ChildProcess, message: Request) {
  return new Promise<Result>((resolve, reject) => {
    worker.once('message', resolve).once('exit', (code, signal) => {
      if (!signal) return reject(new Error(`a worker has exited with status ${code}`))
      const kind = signal === 'SIGTERM' ? 'stock kafkajs: hangs' : 'hangs'
      resolve({ violations: [{ kind, text: 'the event loop is blocked' }], hours: 0, events: 0, records: 0 })
    })
    worker.send(message)
  }).finally(() => worker.removeAllListeners('exit'))
}
