import { type ChildProcess, fork } from 'node:child_process'
import { setImmediate } from 'node:timers/promises'
import { compile } from '../../support/compile'
import { hangSignals, labelOf, type Request, type Result, type Task } from './tasks'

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
 * @throws if a worker ends in any other way, unless `shouldStop()` is true by then, as after Ctrl-C.
 */
export async function runAll(tasks: Task[] | Generator<Task>, { jobs, onResult, shouldStop, ...builds }: PoolOptions) {
  const queue = tasks[Symbol.iterator]()
  const workers: ChildProcess[] = []
  const work = async () => {
    let worker: ChildProcess | undefined
    for (const task of queue) {
      if (shouldStop()) break
      if (!worker || worker.signalCode) {
        worker = fork(compile('test/simulation/runner/worker.ts'), { execArgv })
        workers.push(worker)
      }
      const result = await request(worker, { task, ...builds }).catch(async error => {
        // Ctrl-C also ends the workers, and this process may hear of that just before it handles the signal itself.
        await setImmediate()
        if (!shouldStop()) throw error
      })
      if (result) onResult(task, result)
    }
    if (worker?.connected) worker.disconnect()
  }
  await Promise.all(Array.from({ length: jobs }, work)).catch(error => {
    // Otherwise each of the other workers would finish its task, and print an error because nobody takes the result.
    for (const worker of workers) worker.kill('SIGKILL')
    throw error
  })
}

const advice = 'If memory has run out, give `npm run simulate` fewer --jobs.'

function request(worker: ChildProcess, message: Request) {
  return new Promise<Result>((resolve, reject) => {
    worker.once('message', resolve).once('exit', (code, signal) => {
      if (!signal) return reject(new Error(`a worker has exited with status ${code}`))
      if (signal !== hangSignals.ours && signal !== hangSignals.stock)
        return reject(new Error(`a worker was killed by ${signal} in ${labelOf(message.task)}. ${advice}`))
      const kind = signal === hangSignals.stock ? 'stock kafkajs: hangs' : 'hangs'
      resolve({
        violations: [{ kind, text: `the event loop is blocked in ${labelOf(message.task)}` }],
        hours: 0,
        events: 0,
        records: 0,
      })
    })
    // Sending fails only if the worker has ended, which the listener above reports.
    worker.send(message, () => {})
  }).finally(() => worker.removeAllListeners('exit'))
}
