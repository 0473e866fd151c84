import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { compile } from '../../test/support/compile'
import type { Commands } from './measured'

const timeoutMs = 120_000

/** A child process that runs the consumers of a benchmark. The child responds to each command through `serve` in measured.ts. */
export class Child<Served extends Commands> {
  private readonly process: ChildProcess
  private readonly exited: Promise<unknown[]>

  constructor(program: string) {
    this.process = fork(compile(program), { execArgv: [] })
    this.exited = once(this.process, 'exit')
  }

  /**
   * Sends a command to the child and resolves to its result. Rejects if the child exits or does not respond within two
   * minutes. Responses carry no id, so await each call before making the next.
   */
  async call<Name extends keyof Served & string>(
    command: Name,
    ...[argument]: Parameters<Served[Name]>
  ): Promise<Awaited<ReturnType<Served[Name]>>> {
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
