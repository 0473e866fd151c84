import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { root } from '../../test/support/root'

const timeoutMs = 120_000

/** A child process that runs the consumers of a benchmark. The child responds to each command through `serve` in measured.cjs. */
export class Child {
  private readonly process: ChildProcess
  private readonly exited: Promise<unknown[]>

  constructor(program: string, execPath = process.execPath) {
    this.process = fork(join(root, program), { execPath })
    this.exited = once(this.process, 'exit')
  }

  /**
   * Sends a command to the child and resolves to its result. Rejects if the child exits or does not respond within two
   * minutes. Responses carry no id, so await each call before making the next.
   */
  async call<T = void>(command: string, argument?: unknown): Promise<T> {
    this.process.send({ command, argument })
    const [{ result }] = await Promise.race([
      once(this.process, 'message', { signal: AbortSignal.timeout(timeoutMs) }),
      this.exited.then(([code, signal]) => Promise.reject(new Error(`exit with ${code ?? signal} during ${command}`))),
    ])
    return result
  }

  async kill(): Promise<void> {
    this.process.kill('SIGKILL')
    await this.exited
  }
}
