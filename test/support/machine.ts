/** Plays other machines for the tests of the set-up, by means of a PATH that has only chosen programs. */
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { run } from './cache'
import { root } from './root'
import { removeOnExit } from './watchdog'

/** Returns a new folder with these shell scripts. It is inside the project, because /tmp may be mounted `noexec`. */
export function pathWith(scripts: Record<string, string> = {}): string {
  mkdirSync(join(root, 'build'), { recursive: true })
  const folder = mkdtempSync(join(root, 'build/tools-'))
  removeOnExit('directory', folder)
  for (const [name, script] of Object.entries(scripts))
    writeFileSync(join(folder, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  return folder
}

/** Runs a TypeScript program of the project in `cwd`, with no variables but `env`. */
export async function runScript(args: string[], env: NodeJS.ProcessEnv, cwd = root) {
  const result = await run(process.execPath, ['--import=tsx', ...args], { cwd, env }).catch(error => error)
  const { code = 0, stdout, stderr }: { code?: number | null; stdout: string; stderr: string } = result
  return { status: code, stdout, stderr, lines: stdout.trimEnd().split('\n') }
}

/** Node's flag that makes a program believe that it runs as the user `uid`. */
export const asUser = (uid: number) => `--import=data:text/javascript,process.getuid = () => ${uid}`
