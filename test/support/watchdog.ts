/**
 * Makes sure that nothing a test starts outlives the test process, even after Ctrl-C or kill -9. A separate process, the
 * watchdog, keeps a list of processes, directories and containers. It removes them when its stdin closes, which the operating
 * system does whenever the test process ends.
 */
import { type SpawnOptions, spawn } from 'node:child_process'
import { mkdtempSync } from 'node:fs'
import type { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { compile } from './compile'

/** Something that the watchdog process can remove. A `label` stands for all containers and networks with that Docker label. */
type Resource = { pid: number } | { directory: string } | { label: string } | { image: string }

let watchdogInput: Socket | undefined

function startWatchdog(): Socket {
  const program = compile('test/support/watchdog-process.ts')
  const watchdog = spawn(process.execPath, [program], { detached: true, stdio: ['pipe', 'ignore', 'inherit'] })
  watchdog.unref()
  return (watchdog.stdin as Socket).on('error', () => {}).unref()
}

/** Has the watchdog process remove the resource when this process exits. Returns a function that cancels the removal. */
export function removeOnExit(resource: Resource): () => void {
  watchdogInput ??= startWatchdog()
  watchdogInput.write(`+${JSON.stringify(resource)}\n`)
  return () => watchdogInput!.write(`-${JSON.stringify(resource)}\n`)
}

export function temporaryDirectory(prefix: string): string {
  const directory = mkdtempSync(join(tmpdir(), `${prefix}-`))
  removeOnExit({ directory })
  return directory
}

export type WatchedProcess = ReturnType<typeof spawnWatched>

/**
 * Spawns a child process that is killed when this process exits. In the result, `exited` resolves to the exit status (null
 * after a signal) once all output has been read, and `end(signal)` sends a signal and returns `exited`.
 */
export function spawnWatched(command: string, args: string[], options: SpawnOptions) {
  // The child is detached, so that Ctrl-C in the terminal signals only this process, which decides when to stop each child.
  const child = spawn(command, args, { ...options, detached: true })
  // The watchdog process kills the child when this process exits. That is cancelled if the child exits first, because the
  // operating system may give the child's process id to an unrelated process.
  if (child.pid) child.once('exit', removeOnExit({ pid: child.pid }))
  const exited = new Promise<number | null>(resolve => child.once('close', resolve))
  const end = (signal: NodeJS.Signals) => {
    child.ref()
    child.kill(signal)
    return exited
  }
  return { child, exited, end }
}
