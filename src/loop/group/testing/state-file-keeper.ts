// A program for tests: `state-file-keeper DIRECTORY HOW [JSON]` keeps the state file JSON or HOW, says so, and acts on HOW.
import cluster from 'node:cluster'
import { writeSync } from 'node:fs'
import { isMainThread, Worker } from 'node:worker_threads'
import { StateDirectory } from '../crash-recovery/state-directory'
import { remedyFor } from '../crash-recovery/state-folder'

const [directory = '', how = '', json] = process.argv.slice(2)
const say = (text: unknown) => writeSync(1, String(text))
const complain = (error: unknown) => say(`${error}. ${remedyFor(error)}. `)

async function keepStateFile(): Promise<void> {
  await new StateDirectory(directory, 'orders', complain).keep(json ? JSON.parse(json) : how)
  say('kept')
  if (how === 'exit') process.exit()
  if (how === 'throw') throw new Error('a bug')
  if (how === 'block') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)
  if (how !== 'return') setInterval(() => {}, 1000)
}

// A parent ends its worker at the first input, and lives on.
if (how === 'cluster-worker' && cluster.isPrimary) {
  const worker = cluster.fork().on('exit', () => say('ended'))
  process.stdin.on('data', () => worker.process.kill('SIGKILL'))
} else if (how === 'worker-thread' && isMainThread) {
  const worker = new Worker(__filename, { argv: [directory, how] }).on('exit', () => say('ended'))
  process.stdin.on('data', () => worker.terminate())
} else if (how === 'search') {
  // Keeps no state file, and prints how many dead ones it finds.
  void new StateDirectory(directory, 'orders', complain).findDead().then(dead => say(dead.length))
} else void keepStateFile()
