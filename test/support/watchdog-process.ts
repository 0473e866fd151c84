// The process that cleans up after a test process; watchdog.ts starts it. Each line on stdin names a process,
// directory or Docker object as JSON: "+JSON" adds it to a list, and "-JSON" takes it off. When stdin closes, all
// that is listed is removed.
import { spawnSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { createInterface } from 'node:readline'

const list = new Set<string>()
const lines = createInterface({ input: process.stdin })
lines.on('line', line => list[line.startsWith('+') ? 'add' : 'delete'](line.slice(1)))
lines.on('close', () => {
  const all = (kind: string): string[] => [...list].flatMap(json => JSON.parse(json)[kind] ?? [])
  for (const pid of all('pid')) kill(Number(pid))
  for (const label of all('label')) {
    const filter = ['-q', '--filter', `label=${label}`]
    for (const id of docker('ps', '-a', ...filter)) docker('rm', '-fv', id)
    for (const id of docker('network', 'ls', ...filter)) docker('network', 'rm', id)
  }
  for (const image of all('image')) docker('rmi', '-f', image)
  for (const directory of all('directory')) rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
})

/** Runs `docker` with the arguments, and returns its output split at whitespace, such as a list of container ids. */
const docker = (...args: string[]) => spawnSync('docker', args, { encoding: 'utf8' }).stdout?.match(/\S+/g) ?? []

function kill(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL')
  } catch {
    // The process has exited already.
  }
}
