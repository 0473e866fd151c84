import { fork } from 'node:child_process'

// Each worker fills a core, so V8's background threads would only slow the other workers down.
const execArgv = ['--max-semi-space-size=64', '--single-threaded']

/**
 * Runs an iterable of tasks in `jobs` worker processes, until `shouldStop()`. Calls `onResult(task, result)` for each.
 * A task that gets stuck in an endless loop counts as a violation: worker.mjs kills its process, and a new one is started.
 */
export async function runAll(tasks, { module, jobs, onResult, shouldStop }) {
  const queue = tasks[Symbol.iterator]()
  const work = async () => {
    let worker
    for (const task of queue) {
      if (shouldStop()) break
      if (!worker || worker.signalCode) worker = fork(new URL('./worker.mjs', import.meta.url), { execArgv })
      onResult(task, await request(worker, { task, module }))
    }
    if (worker?.connected) worker.disconnect()
  }
  await Promise.all(Array.from({ length: jobs }, work))
}

function request(worker, message) {
  return new Promise((resolve, reject) => {
    worker.once('message', resolve).once('exit', (code, signal) => {
      if (!signal) return reject(new Error(`a worker has exited with status ${code}`))
      const kind = signal === 'SIGTERM' ? 'stock kafkajs: hangs' : 'hangs'
      resolve({ violations: [{ kind, text: 'the event loop is blocked' }], hash: 0, hours: 0, events: 0, records: 0 })
    })
    worker.send(message)
  }).finally(() => worker.removeAllListeners('exit'))
}
