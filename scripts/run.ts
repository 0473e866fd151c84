import { execFile, type StdioOptions, spawn } from 'node:child_process'
import { constants, setPriority } from 'node:os'
import { downloadEnvironment } from '../test/support/environment.cjs'
import { root } from '../test/support/root'
import { withProgress } from '../test/support/wait'

export const tsc = 'node_modules/typescript/bin/tsc'

/** Whether a variable turns something on or off. Undefined if the variable is not set. */
const isOn = (value: string | undefined) => (value ? !['0', 'false'].includes(value) : undefined)

/** Whether the user wants colours. Import this before `cleanEnvironment()` hides the variables. */
export const useColour = !process.env.NO_COLOR && (isOn(process.env.FORCE_COLOR) ?? Boolean(process.stdout.isTTY))

/** Whether the command has the flag `--no-NAME`. Without `--` before the flag, npm passes it on only as a variable. */
export const isTurnedOff = (name: string) =>
  process.argv.includes(`--no-${name}`) || `npm_config_${name.replaceAll('-', '_')}` in downloadEnvironment()

export interface RunOptions {
  /** The program's whole environment. Default: that of this process. */
  env?: NodeJS.ProcessEnv
  buffered?: boolean
  whenIdle?: boolean
}

/**
 * Runs a program and resolves to its exit status, or to 1 if a signal killed it. With `buffered`, the program's
 * stdout is printed only when it exits, so that the output of parallel programs is not mixed. With `whenIdle`, the
 * program runs at the lowest CPU priority.
 */
export function run(command: string, args: string[], { env, buffered, whenIdle }: RunOptions = {}) {
  return new Promise<number>(resolve => {
    const stdio: StdioOptions = buffered ? ['ignore', 'pipe', 'inherit'] : 'inherit'
    const child = spawn(command, args, { cwd: root, stdio, env })
    if (whenIdle && child.pid) setPriority(child.pid, constants.priority.PRIORITY_LOW)
    const chunks: Buffer[] = []
    child.stdout?.on('data', data => chunks.push(data))
    child.once('error', error => {
      console.error(`${command}: ${error.message}`)
      resolve(127)
    })
    child.once('close', code => {
      process.stdout.write(Buffer.concat(chunks))
      resolve(code ?? 1)
    })
  })
}

/**
 * Runs a step of the set-up with the user's variables and some `changes`, and returns its stdout. Shows only that
 * `what` is still running. If the program fails, the error's message has its first error and its last lines.
 */
export function runQuietly(what: string, [command, ...args]: string[], changes?: NodeJS.ProcessEnv): Promise<string> {
  const options = { cwd: root, env: { ...downloadEnvironment(), ...changes }, maxBuffer: 1e9 }
  const running = new Promise<string>((resolve, reject) => {
    const child = execFile(command!, args, options, (error, stdout, stderr) => {
      if (!error) return resolve(stdout)
      const lines = (stdout + stderr || error.message).trim().split(/\s*\n/)
      const firstError = lines.findIndex(line => /\berror\b[: ]/i.test(line))
      const shown = lines.filter((_, i) => i === firstError || i >= lines.length - 8)
      reject(new Error(shown.join('\n    ')))
    })
    // Nobody would see a question, so the program must not wait for an answer.
    child.stdin?.end()
  })
  return withProgress(what, running)
}
