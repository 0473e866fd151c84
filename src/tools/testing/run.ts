import { PassThrough, Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { runProgram } from '../program'

/** Runs a command line such as `plan --jsonl` in the test process. Each item of `input` is one chunk of stdin. */
export async function run(commandLine: string, ...input: (string | Buffer)[]) {
  const [stdout, stderr] = [new PassThrough(), new PassThrough()]
  const stdin = Readable.from(input, { objectMode: false })
  const written = [text(stdout), text(stderr)] as const
  const status = await runProgram(commandLine.split(/ +/), { stdin, stdout, stderr })
  stdout.end()
  stderr.end()
  return { status, stdout: await written[0], stderr: await written[1] }
}
