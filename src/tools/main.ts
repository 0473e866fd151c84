#!/usr/bin/env node
import { dirname } from 'node:path'
import { errorName } from './error-names'
import { runProgram } from './program'

let hasCrashed = false

/**
 * Reports an uncaught exception. Node's own report would print the error's message, its fields and a line of source
 * code, and any of those may contain a secret.
 */
function crash(error: unknown): void {
  if (hasCrashed) return
  hasCrashed = true
  process.exitCode = 1
  const [topFrame = ''] = /^ +at .*/m.exec(Object(error).stack) ?? []
  const [, ownFrame = ''] = topFrame.split(dirname(__dirname))
  const place = /^[\w/\\-]+\.js:\d+/.exec(ownFrame)
  const where = place ? `in dist${place[0]}` : 'perhaps from the module of --config'
  process.stderr.write(`uncaught ${errorName(error)}, ${where}; its message is left out, as it may hold a secret\n`)
  // A command that has to clean up listens for SIGTERM: `check` deletes its group. Without a listener, exit at once.
  if (!process.emit('SIGTERM', 'SIGTERM')) process.exit()
}

process.on('uncaughtException', crash).on('unhandledRejection', crash)

// Without an error listener, a failed write to stdout would crash the process. The listener can ignore the error,
// because `write` in command.ts receives the same error and passes it on to runProgram.
process.stdout.on('error', () => {})

void runProgram(process.argv.slice(2), process)
  .then(status => (process.exitCode = hasCrashed ? 1 : status), crash)
  // The command has finished, but kafkajs may still be retrying requests, which would keep the process alive. So the
  // exit is forced after 50 ms. The timer is unref'd, so it does not delay a process that ends by itself.
  .then(() => setTimeout(() => process.exit(), 50).unref())
