import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { run } from './cache'
import { downloadEnvironment } from './environment.cjs'
import { root } from './root'
import { withProgress } from './wait'
import { spawnWatched } from './watchdog'

/** One parsed line of the JSON log that an example program writes with pino. */
export type LogRecord = Record<string, unknown> & { msg?: string; time?: number; event?: string }

export type Program = ReturnType<typeof startProgram>

/**
 * Starts a Node program. `command` is a file, absolute or relative to `examples/`, or a list of that file and its
 * arguments. `onLog` gets each output line with JSON.
 */
export function startProgram(
  command: string | string[],
  env: Record<string, string>,
  onLog?: (record: LogRecord) => void,
) {
  const [file, ...args] = [command].flat()
  const loader = file!.endsWith('.mts') ? ['--import', join(root, 'node_modules/tsx/dist/loader.mjs')] : []
  const program = spawnWatched(process.execPath, [...loader, resolve(root, 'examples', file!), ...args], { env })
  const output: string[] = []
  for (const input of [program.child.stdout!, program.child.stderr!])
    createInterface({ input }).on('line', line => {
      output.push(line)
      const record = parseRecord(line)
      if (record) onLog?.(record)
    })
  return { ...program, output }
}

/** Returns the option that makes Node run `code` before the program. */
export const preload = (code: string) => `--import="data:text/javascript,${encodeURIComponent(code)}"`

/** Installs the packages of an example that has a lock file of its own, and returns the example's folder. */
export async function installExample(name: string): Promise<string> {
  const cwd = join(root, 'examples', name)
  const installing = run(process.execPath, [join(root, 'scripts/install.mjs')], { cwd, env: downloadEnvironment() })
  await withProgress(`installing the packages of examples/${name}`, installing)
  return cwd
}

/** Creates the topic `env.TOPIC` and starts a producer for it, both with the programs of examples/orders. */
export async function startExampleTraffic(env: Record<string, string>): Promise<Program> {
  const { exited, output } = startProgram('orders/topics.js', env)
  if ((await exited) !== 0) throw new Error(`the topic was not created:\n${output.join('\n')}`)
  return startProgram('orders/producer.js', env)
}

/** Parses a log line's JSON object, if any. Skips a prefix, like the container name from `docker compose logs`. */
export function parseRecord(line: string): LogRecord | undefined {
  try {
    return JSON.parse(line.replace(/^[^{]*/, ''))
  } catch {
    return undefined
  }
}
