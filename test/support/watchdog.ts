/**
 * Makes sure that nothing a test starts outlives the test process, even after Ctrl-C or kill -9. A shell, the
 * watchdog, knows how to remove the processes, directories and containers. It does so when its stdin closes, which the
 * operating system does whenever the test process ends.
 */
import { type SpawnOptions, spawn, spawnSync } from 'node:child_process'
import { mkdtempSync } from 'node:fs'
import type { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** For each kind of resource, the shell command that removes the resource `$1`. */
const removers = {
  pid: 'kill -9 "$1"',
  // A process that has just been killed can still add a file.
  directory: 'rm -rf "$1" || { sleep 1; rm -rf "$1"; }',
  image: 'docker rmi -f "$1"',
  // A label stands for all containers and networks with that Docker label.
  label: 'docker rm -fv $(docker ps -aqf "label=$1"); docker network rm $(docker network ls -qf "label=$1")',
}

const commands = new Set<string>()
let watchdog: Socket | undefined

function startWatchdog(): Socket {
  const shell = spawn('/bin/sh', { detached: true, stdio: ['pipe', 'ignore', 'ignore'] })
  shell.unref()
  return (shell.stdin as Socket).on('error', () => {}).unref()
}

const quote = (text: string) => `'${text.replaceAll("'", "'\\''")}'`
const script = () => [...commands].reverse().join('\n')
const update = () => (watchdog ??= startWatchdog()).write(`trap ${quote(script())} EXIT\n`)

/** Has the watchdog remove the resource when this process exits, newest first. Returns a function to cancel that. */
export function removeOnExit(kind: keyof typeof removers, name: string): () => void {
  const command = `set -- ${quote(name)}; ${removers[kind]}`
  commands.add(command)
  update()
  return () => commands.delete(command) && update()
}

/** Removes at once all that the watchdog would remove after this process' exit. */
export function removeNow(): void {
  spawnSync('/bin/sh', ['-c', script()], { stdio: 'ignore', timeout: 60_000 })
  commands.clear()
  update()
}

export function temporaryDirectory(prefix: string): string {
  const directory = mkdtempSync(join(tmpdir(), `${prefix}-`))
  removeOnExit('directory', directory)
  return directory
}

/** This process' environment with some `changes`. */
export const childEnv = (changes?: NodeJS.ProcessEnv) => ({ ...process.env, ...changes })

export type WatchedProcess = ReturnType<typeof spawnWatched>

/**
 * Spawns a child process that is killed when this process exits. In the result, `exited` resolves to the exit status
 * (null after a signal) once all output has been read, and `end(signal)` sends a signal and returns `exited`.
 */
export function spawnWatched(command: string, args: string[], options: SpawnOptions) {
  // The child is detached, so that Ctrl-C signals only this process, which decides when to stop each child.
  const child = spawn(command, args, { ...options, env: childEnv(options.env), detached: true })
  // The watchdog kills the child when this process exits. That is cancelled if the child exits first, because the
  // operating system may give the child's process id to an unrelated process.
  if (child.pid) child.once('exit', removeOnExit('pid', String(child.pid)))
  const exited = new Promise<number | null>(resolve => child.once('close', resolve))
  const end = (signal: NodeJS.Signals) => {
    child.ref()
    child.kill(signal)
    return exited
  }
  return { child, exited, end }
}
