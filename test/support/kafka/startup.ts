/** What the start of a broker has in common for containers and processes: its first answer, and why it has failed. */
import { say, until } from '../wait'
import { brokerAnswers } from './ports'
import { type KafkaNode, KafkaUnavailable } from './types'

type Broker = Pick<KafkaNode, 'log' | 'exitStatus'>

/** How long a port may fail after the broker's start. An engine in a virtual machine forwards ports with a delay. */
export const portDelay = { timeoutMs: 5000 }

export async function firstAnswer(port: number): Promise<void> {
  await until('that the broker answers', () => brokerAnswers(port), portDelay).catch(() => {
    throw new Error(`the broker has started, but does not answer at 127.0.0.1:${port}`)
  })
}

/**
 * Runs `start`, which has to end with the broker's first answer. If that fails, prints the end of the broker's log.
 * @throws KafkaUnavailable with the reason of any failure, and with `remedy` unless the failure has a better one.
 */
export async function attemptStart(broker: Broker, remedy: string, start: () => Promise<void>): Promise<void> {
  try {
    await start()
  } catch (error) {
    // A container that the engine has refused to create has neither a log nor an exit status.
    const [log, exit] = await Promise.all([broker.log(), exitOf(broker)]).catch(() => [])
    if (log !== undefined) say(`the broker cannot be used, and ${endOfLog(log)}`)
    if (!exit && error instanceof KafkaUnavailable) throw error
    throw new KafkaUnavailable(exit ?? (error as Error).message.trim(), remedy)
  }
}

/** Says how a broker has exited, or returns undefined if it has not. */
export async function exitOf(broker: Broker): Promise<string | undefined> {
  const status = await broker.exitStatus()
  return status === undefined ? undefined : `the broker has exited with status ${status}`
}

/** Also has the first errors: a broker logs so much at shutdown that the log's end rarely shows the cause. */
export function endOfLog(log: string): string {
  if (!log.trim()) return 'its log is empty'
  const lines = log.trim().split('\n')
  const errors = lines.slice(0, -15).filter(line => /^\S*Exception|ERROR|FATAL/.test(line))
  const start = errors.length > 0 ? [...errors.slice(0, 5), '…'] : []
  return ['its log ends with:', ...start, ...lines.slice(-15)].join('\n      ')
}
