import { StickyAssignorError } from '../support/errors'
import { printable } from '../support/printable'
import { checkCommand as check } from './check'
import { type Command, CommandError, InputError, type Io, UnknownOption, UsageError, write } from './command'
import { inspectCommand as inspect } from './inspect'
import { labCommand as lab } from './lab'
import { leaveCommand as leave } from './leave'
import { planCommand as plan } from './plan'

const commands = new Map<string, Command>(Object.entries({ check, plan, inspect, leave, lab }))

const help = `Usage: kafkajs-sticky-assignor <command> [options]

Commands:
${[...commands].map(([name, { summary }]) => `  ${name.padEnd(9)}${summary}\n`).join('')}
Options:
  --help     show this text, or that of a command
  --version  show the version

The exit status is 0 on success, 2 for invalid flags or input, and 1 for any other failure.
`

/** Runs the command named in `args` and returns the exit status. `args` is the command line after the program name. */
export async function runProgram(args: readonly string[], io: Io): Promise<number> {
  const [name = '', ...rest] = args
  const command = commands.get(name)
  try {
    if (name === '--version') await write(io.stdout, `${require('../../package.json').version}\n`)
    else if (name === 'help') await write(io.stdout, commands.get(rest[0] ?? '')?.help ?? help)
    else if (args.includes('--help') || args.includes('-h')) await write(io.stdout, command?.help ?? help)
    else if (command) return await command.run(rest, io)
    else throw new UsageError(name === '' ? 'the command is missing' : 'unknown command')
    return 0
  } catch (error) {
    // EPIPE means the reader of stdout has stopped, as `head` does in `inspect … | head`. That is not a failure.
    if (Object((error as Error).cause).code === 'EPIPE') return 0
    if (error instanceof CommandError || error instanceof StickyAssignorError) {
      io.stderr.write(`${name}: ${printable(error.message)}\n`)
      return error instanceof InputError || error instanceof StickyAssignorError ? 2 : 1
    }
    if (!(error instanceof UsageError)) throw error
    // Show only a command's usage paragraph, because its whole help would scroll the error message out of sight.
    const usage = command ? `${command.help.split('\n\n')[0]}\n\n--help lists all options.\n` : help
    io.stderr.write(`${error.message}${error instanceof UnknownOption ? whoHas(error.flag) : ''}\n\n${usage}`)
    return 2
  }
}

/** Names the commands whose help lists `flag`. */
function whoHas(flag: string): string {
  const names = [...commands].flatMap(([name, { help }]) => (help.includes(`\n  ${flag} `) ? name : []))
  return names.length > 0 ? `; it belongs to ${names.join(', ')}` : ''
}
