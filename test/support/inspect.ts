/** Runs the package's built command-line tool (`kafkajs-sticky-assignor inspect` and others) in a child process. */
import { type ChildProcess, execFile } from 'node:child_process'
import { join } from 'node:path'
import type { Report } from '../../src/tools/inspect/report'
import type { GroupDriver } from './driver'
import { root } from './root'
import { childEnv } from './watchdog'

/** @param started gets the process, for example to send it a signal. */
export function runCommand(args: string[], env?: NodeJS.ProcessEnv, started?: (child: ChildProcess) => void) {
  const command = [join(root, 'dist/tools/main.js'), ...args]
  // The tests hide kafkajs' TimeoutNegativeWarning, but a user of the tool would see it.
  const options = { env: childEnv({ NODE_OPTIONS: undefined, ...env }) }
  return new Promise<{ status: number; stdout: string; stderr: string }>(resolve => {
    const child = execFile(process.execPath, command, options, (error, stdout, stderr) =>
      resolve({ status: error ? Number(error.code) : 0, stdout, stderr }),
    )
    started?.(child)
  })
}

export const groupFlags = (group: GroupDriver) => ['--brokers', group.kafka.brokers.join(), '--group', group.groupId]

/** Returns the JSON report of `inspect`. Throws if the command fails or writes to stderr. */
export async function inspect(group: GroupDriver, ...flags: string[]): Promise<Report> {
  const args = ['inspect', ...groupFlags(group), '--format', 'json', ...flags]
  const { status, stdout, stderr } = await runCommand(args)
  if (status !== 0 || stderr !== '') throw new Error(`inspect exited with ${status}: ${stderr}`)
  return JSON.parse(stdout) as Report
}
