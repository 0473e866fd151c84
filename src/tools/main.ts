#!/usr/bin/env node
import { runProgram } from './program'

// Without an error listener, a failed write to stdout would crash the process. The listener can ignore the error,
// because `write` in command.ts receives the same error and passes it on to runProgram.
process.stdout.on('error', () => {})

void runProgram(process.argv.slice(2), process).then(status => {
  process.exitCode = status
  // The command has finished, but kafkajs may still be retrying requests, which would keep the process alive. So the
  // exit is forced after 50 ms. The timer is unref'd, so it does not delay a process that ends by itself.
  setTimeout(() => process.exit(), 50).unref()
})
