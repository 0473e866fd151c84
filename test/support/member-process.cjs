'use strict'
// The code that runs in the child process of a `Member` (member.ts), whichever Node Kafka client that process uses. The test
// sends commands on stdin, and the child reports events (joins, handled records) on stdout, both as JSON lines.
const { createInterface } = require('node:readline')
const { setTimeout: sleep } = require('node:timers/promises')

/** Sends a timestamped event to the test process. Once the promise has resolved, the event is written and survives a SIGKILL. */
function report(type, fields) {
  const at = Number(process.hrtime.bigint() / 1000n) / 1000
  const line = JSON.stringify({ type, at, ...fields }, (_, value) =>
    typeof value === 'bigint' ? Number(value) : value,
  )
  return new Promise(resolve => process.stdout.write(`${line}\n`, resolve))
}

let delayMs = 0
const warnings = []
process.on('warning', ({ name }) => warnings.push(name))

/** The record handler of all test consumers. It reports its start and its end to the test, and waits `delayMs` in between. */
async function handle({ topic, partition, offset }) {
  const record = { topic, partition, offset: Number(offset) }
  await report('handling', record)
  if (delayMs > 0) await sleep(delayMs)
  await report('handled', record)
}

/** Executes the test's commands from stdin. `createConsumer(config)` must return `{ run, disconnect }`, and may add `stop`. */
function serve(createConsumer) {
  let consumer
  const commands = {
    create(config) {
      delayMs = config.handlerDelayMs ?? 0
      consumer = createConsumer(config)
    },
    run: () => consumer.run(),
    stop: () => consumer.stop(),
    delay: ms => (delayMs = ms),
    /** Blocks the event loop for `ms` milliseconds, as a long computation would, but without using CPU time. */
    block: ms => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
    resources() {
      global.gc()
      const count = kind => process.getActiveResourcesInfo().filter(each => each === kind).length
      const heapMb = process.memoryUsage().heapUsed / 2 ** 20
      return { sockets: count('TCPSocketWrap'), timers: count('Timeout'), heapMb, warnings }
    },
  }
  const input = createInterface({ input: process.stdin })
  input.on('line', async line => {
    const { id, command, argument } = JSON.parse(line)
    try {
      await report('response', { id, value: await commands[command](argument) })
    } catch (error) {
      await report('response', { id, error: String(error?.stack ?? error) })
    }
  })
  // stdin closes when the test process exits. Exit then too, so that no consumer is left running.
  input.on('close', () => process.exit(1))
  process.on('SIGTERM', async () => {
    await consumer?.disconnect()
    process.exit(0)
  })
}

module.exports = { handle, report, serve }
