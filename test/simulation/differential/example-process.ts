// Runs the text of an example as a simulated process, with stand-ins for its files and its database.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { compileFunction } from 'node:vm'
import { transformSync } from 'esbuild'
import type { EachMessagePayload, KafkaMessage } from 'kafkajs'
import type { AssignorOptions } from '../../../src'
import { root } from '../../support/root'
import type { RunOptions, Service, ServiceOptions } from '../driver/service'
import { sleep } from './helpers'
import type { Testbed } from './testbed'

export const read = (file: string) => readFileSync(join(root, file), 'utf8')

/** An example in TypeScript and ESM, as the CommonJS that `launch` runs. */
export const compiled = (file: string) =>
  transformSync(read(file), { loader: 'ts', format: 'cjs' }).code.replace(/^main\(\);$/m, 'main()')

/** What the processes of one test share. */
export interface World {
  readonly sim: Testbed
  readonly files: Map<string, string>
  readonly output: Set<string>
  /** Is awaited before each call of a function that an example awaits. */
  before(process: string, name: string, values: unknown[]): unknown
  readonly env?: Record<string, string>
  /** Turns hand-overs on, as a Kubernetes Deployment does. */
  readonly version?: string | undefined
  /** Further stand-ins, by the name under which an example requires them. */
  readonly modules?: Record<string, unknown>
}

export const storedLines = ({ files }: World) => [...files.values()].flatMap(text => text.split('\n'))

/** Runs an example as a process that is started again if its `main()` rejects. Resolves with its SIGTERM handler. */
export async function launch(world: World, name: string, code: string): Promise<() => unknown> {
  const { sim, files, output, env = {}, version } = world
  let service!: Service
  let stop = (): unknown => service.consumer.disconnect()
  const withFaults = (functions: Record<string, (...values: never[]) => unknown>) =>
    Object.fromEntries(
      Object.entries(functions).map(([key, call]) => [
        key,
        (...values: never[]) => Promise.resolve(world.before(name, key, values)).then(() => call(...values)),
      ]),
    )
  const withOrder = ({ message, ...rest }: EachMessagePayload) => {
    const value = Buffer.from(JSON.stringify({ order: `${rest.partition}-${message.offset}` }))
    return { ...rest, message: { ...message, key: Buffer.from(`customer-${rest.partition}`), value } }
  }
  const consumer = () => {
    const { connect, subscribe, commitOffsets } = service.consumer
    const run = (options: RunOptions) =>
      service.run({ ...options, eachMessage: each => options.eachMessage!(withOrder(each)) })
    return { ...service.consumer, ...withFaults({ connect, subscribe, commitOffsets, run }) }
  }
  const create = (options: ServiceOptions) => (service = sim.service(options, ['REBALANCING', 'GROUP_JOIN'])).assignor
  const cooperativeStickyAssignor = (assignor: AssignorOptions) =>
    create({ assignor: version ? { ...assignor, version } : assignor })
  function stickyAssignor(assignor: AssignorOptions) {
    const { assigner } = sim
    sim.assigner = 'sticky'
    create({ assignor, defaultLoop: true })
    sim.assigner = assigner
    return service.assignor
  }
  const append = (path: string, text: string) => files.set(path, (files.get(path) ?? '') + text)
  const database = { createTables() {}, close() {} }
  const log = (fields: object, msg: string) => output.add(JSON.stringify({ ...fields, msg }))
  const logger = { debug: log, info: log, warn: log, error: log, child: () => logger }
  const modules: Record<string, unknown> = {
    pino: Object.assign(() => logger, { pino: () => logger, destination() {} }),
    kafkajs: {
      Kafka: class {
        consumer = consumer
      },
    },
    'kafkajs-sticky-assignor': { cooperativeStickyAssignor, stickyAssignor },
    'node:http': { createServer: () => ({ listen: () => ({ unref() {} }) }) },
    'node:fs/promises': withFaults({
      readFile: (path: string, { flag }: { flag?: string }) =>
        files.get(path) ?? (flag === 'a+' ? '' : Promise.reject(Object.assign(new Error(path), { code: 'ENOENT' }))),
      appendFile: append,
    }),
    // The SQL itself is tested with PostgreSQL, in integration/suite/postgres.test.ts.
    './buffer-sql': withFaults({
      ...database,
      write(records: (KafkaMessage & { partition: number })[]) {
        for (const { partition, offset, value } of records) append('rows', `${partition} ${offset} ${value}\n`)
      },
    }),
    './own-offsets-sql': withFaults({
      ...database,
      loadOffsets: () => [...files.values()].map(row => JSON.parse(row)),
      // The SQL skips a repeated record. This stand-in does not, so that a wrong start shows as a wrong count.
      saveOnce(_groupId: string, { topic, partition, message }: EachMessagePayload) {
        const key = `${topic}-${partition}`
        const stored = JSON.parse(files.get(key) ?? '{}')
        const count = (stored.count ?? 0) + 1
        files.set(key, JSON.stringify({ topic, partition, offset: String(Number(message.offset) + 1), count }))
        output.add(`${key}@${message.offset} is order ${count}`)
        return true
      },
    }),
    ...world.modules,
  }
  const process = {
    env,
    exit: (status?: number) => status && output.add(`exit ${status}`),
    kill() {},
    on: () => process,
    once(_signal: string, handler: () => unknown) {
      stop = handler
      return process
    },
  }
  const console = { log: (...values: unknown[]) => output.add(values.join(' ')), error() {} }
  const program = compileFunction(code.replace(/^main\(\)$/m, 'return main'), ['require', 'process', 'console'], {
    filename: 'example',
  })
  const main: () => Promise<void> = program((id: string) => modules[id] ?? require(id), process, console)
  return new Promise(resolve => service.process.run(() => resolve(main()))).then(
    () => stop,
    () =>
      service.consumer
        .disconnect()
        .then(() => sleep(1000))
        .then(() => launch(world, name, code)),
  )
}
