/** What runs in the child of a `MemberProcess`, whichever Node Kafka client that child uses. */
import { createInterface } from 'node:readline'
import { now, sleep } from '../wait'
import type { Commands, MemberConfig, Reports } from './protocol'

export interface Client {
  run(): Promise<void>
  stop?(): Promise<void>
  handOver?: Commands['handOver']
  /** What the service does at SIGTERM, before it exits. */
  shutDown(): Promise<void>
}

/** Sends a report to the test. Once the promise has resolved, the report is written and survives a SIGKILL. */
export function report<Type extends keyof Reports>(type: Type, fields: Reports[Type]): Promise<unknown> {
  const line = JSON.stringify({ type, at: now(), ...fields })
  return new Promise(resolve => process.stdout.write(`${line}\n`, resolve))
}

let delayMs = 0

/** The record handler of all test consumers. It reports its start and its end, and waits `delayMs` in between. */
export async function handle(topic: string, partition: number, offset: string | bigint): Promise<void> {
  const record = { topic, partition, offset: Number(offset) }
  await report('handling', record)
  if (delayMs > 0) await sleep(delayMs)
  await report('handled', record)
}

/** Executes the test's commands from stdin. */
export function serve(createClient: (config: MemberConfig) => Client): void {
  let client: Client | undefined
  const commands: Commands = {
    create(config) {
      delayMs = config.handlerDelayMs ?? 0
      client = createClient(config)
    },
    run: () => client!.run(),
    stop: () => client!.stop!(),
    handOver: options => client!.handOver!(options),
    delay: ms => (delayMs = ms),
    block: ms => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
    resources() {
      global.gc!()
      const count = (kind: string) => process.getActiveResourcesInfo().filter(each => each === kind).length
      const heapMb = process.memoryUsage().heapUsed / 2 ** 20
      return { sockets: count('TCPSocketWrap'), timers: count('Timeout'), heapMb }
    },
  }
  const input = createInterface({ input: process.stdin })
  input.on('line', async line => {
    const { id, command, argument }: { id: number; command: keyof Commands; argument: never } = JSON.parse(line)
    try {
      await report('response', { id, value: await commands[command](argument) })
    } catch (error) {
      await report('response', { id, error: String(error instanceof Error ? error.stack : error) })
    }
  })
  // stdin closes when the test process exits. Exit then too, so that no consumer is left running.
  input.on('close', () => process.exit(1))
  process.on('warning', ({ stack }) => report('warning', { text: String(stack) }))
  process.on('SIGTERM', async () => {
    await client?.shutDown()
    // The empty write calls back when all earlier reports are written.
    process.stdout.write('', () => process.exit(0))
  })
}
