import { fork } from 'node:child_process'
import { once } from 'node:events'
import { compile } from '../../test/support/compile'
import type { Commands } from './measured'

/** Starts a child process that runs a benchmark's consumers and responds to commands through `serve` in measured.ts. */
export function startChild<Served extends Commands>(program: string, execPath = process.execPath) {
  const child = fork(compile(program), { execPath, execArgv: ['--expose-gc'] })
  const exited = once(child, 'exit')
  return {
    /**
     * Sends a command to the child and resolves to its result. Rejects if the child exits or does not respond within
     * two minutes. Responses carry no id, so await each call before making the next.
     */
    async call<Name extends keyof Served & string>(command: Name, ...[argument]: Parameters<Served[Name]>) {
      child.send({ command, argument })
      const [{ result }] = await Promise.race([
        once(child, 'message', { signal: AbortSignal.timeout(120_000) }),
        exited.then(([code, signal]) => Promise.reject(new Error(`exit with ${code ?? signal} during ${command}`))),
      ])
      return result as Awaited<ReturnType<Served[Name]>>
    },
    kill: () => child.kill('SIGKILL') && exited,
  }
}
