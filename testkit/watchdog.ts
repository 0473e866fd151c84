/**
 * Makes sure that nothing a test starts outlives the test process, even after Ctrl-C or kill -9. A detached watchdog
 * process keeps a list of resources, and removes them when its standard input closes, which happens however we exit.
 */
import { type SpawnOptions, spawn } from 'node:child_process'
import { mkdtempSync } from 'node:fs'
import type { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { root } from './root'

/** A `label` resource stands for all containers and networks that carry that Docker label. */
type Resource = { pid: number } | { directory: string } | { label: string } | { image: string }

let watchdogInput: Socket | undefined

function startWatchdog(): Socket {
  const program = join(root, 'testkit/watchdog-process.cjs')
  const watchdog = spawn(process.execPath, [program], { detached: true, stdio: ['pipe', 'ignore', 'inherit'] })
  watchdog.unref()
  return (watchdog.stdin as Socket).on('error', () => {}).unref()
}

/** Returns a function that takes the resource off the list again. */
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

/** `exited` resolves to the exit status (null after a signal) once all output of the process has been read. */
export function spawnWatched(command: string, args: string[], options: SpawnOptions) {
  // Detached, so that Ctrl-C reaches only this process, which then stops its children in order.
  const child = spawn(command, args, { ...options, detached: true })
  // The process id is taken off the watchdog's list when the child exits, because the operating system reuses ids.
  if (child.pid) child.once('exit', removeOnExit({ pid: child.pid }))
  const exited = new Promise<number | null>(resolve => child.once('close', resolve))
  const end = (signal: NodeJS.Signals) => {
    child.ref()
    child.kill(signal)
    return exited
  }
  return { child, exited, end }
}
