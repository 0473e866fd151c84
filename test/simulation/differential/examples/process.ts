// Runs the text of an example as a simulated process, with its own options for kafkajs and the package. Whatever it
// keeps in memory, its own modules included, ends with that process.
import { dirname, extname, join } from 'node:path'
import { compileFunction } from 'node:vm'
import type * as kafkajs from 'kafkajs'
import type { Assignor, AssignorOptions } from '../../../../src'
import type { ConsumerEvent } from '../../driver/events'
import type { RunOptions, Service } from '../../driver/service'
import { Tap } from '../../driver/tap'
import type { Process } from '../../runtime/clock'
import { sleep } from '../helpers'
import type { Testbed } from '../testbed'

/** What a process finds around it. */
export interface Surroundings {
  readonly sim: Testbed
  /** The CommonJS of the example's files. */
  codeOf(file: string): string
  /** Stand-ins, by the name under which the example requires them. Is called in each process, as it starts. */
  modules(): Record<string, unknown>
  /** The simulated brokers store no content, so a record gets it on its way to the handler. */
  contentOf(topic: string, partition: number, offset: number): { key: string; value: string }
  /** Gets each line of `console.log()` and of pino. */
  print(line: string): void
  /** The consumer's events that `service.events` does not need. */
  readonly unrecorded: readonly ConsumerEvent[]
  readonly env?: Record<string, string> | undefined
  /** Turns hand-overs on, as a Kubernetes Deployment does. */
  readonly version?: string | undefined
  /** A process that follows another on its host has the same hostname and pid, as in a container. */
  readonly host?: string
  /** The service also subscribes to this topic. Unless it is `shared`, the example's handler does not get its records. */
  readonly secondTopic?: { name: string; isShared: boolean } | undefined
  producer?(process: ExampleProcess, config: kafkajs.ProducerConfig): unknown
  /** For code from `withAwaitHooks()`. */
  atAwait?(process: ExampleProcess, place: string, value: unknown): unknown
  /** Is told what the example's handlers and callbacks throw. */
  onError?(error: unknown): void
}

/** A status, or the signal that has ended the process. */
export type Exit = number | 'SIGKILL' | 'SIGTERM'

export class ExampleProcess {
  readonly process: Process
  /** Exists once the example has created its consumer. */
  service!: Service
  /** Whether the example's `main()` has resolved. */
  hasStarted = false
  exit: Exit | undefined
  /** Resolves outside the process, so that whoever waits for it lives on. */
  readonly exited: Promise<Exit>
  private onExit!: (exit: Exit) => void
  private onSigterm: ((signal: string) => unknown) | undefined
  private modules: Record<string, unknown> = {}
  private readonly files = new Map<string, { exports: unknown }>()

  constructor(
    private readonly around: Surroundings,
    file: string,
  ) {
    this.process = around.sim.createProcess(around.host)
    this.exited = new Promise(resolve => (this.onExit = resolve))
    this.process.run(() => {
      this.modules = { ...this.libraries(), ...around.modules() }
      const main = this.load(file, around.codeOf(file).replace(/^main\(\);?$/m, 'return main')) as () => unknown
      // Node ends a process at a rejection that nobody handles.
      Promise.resolve(main()).then(
        () => (this.hasStarted = true),
        error => this.fail(error),
      )
    })
  }

  /** Sends SIGTERM. */
  terminate(): Promise<Exit> {
    this.process.run(() => (this.onSigterm ? this.onSigterm('SIGTERM') : this.end('SIGTERM')))
    return this.exited
  }

  end(exit: Exit): void {
    if (this.exit !== undefined) return
    const { sim } = this.around
    this.exit = exit
    sim.log(`${this.process.name} ends with ${exit}`)
    if (exit !== 0 && this.service) sim.kill(this.service)
    else {
      // Unlike a kill, a clean exit excuses nothing before the checker.
      this.process.kill()
      sim.network.processDied(this.process)
    }
    sim.clock.at(sim.now, null, this.process.id, () => this.onExit(exit))
  }

  private fail(error: unknown): void {
    this.around.sim.log(`${this.process.name} fails with ${error}`)
    this.around.onError?.(error)
    this.end(1)
  }

  private print(line: string): void {
    if (this.exit === undefined) this.around.print(line)
  }

  /** Runs a file, and returns what its top level returns. */
  private load(file: string, code: string): unknown {
    const { sim, env = {}, atAwait } = this.around
    const module = { exports: {} }
    this.files.set(file, module)
    const process = {
      env,
      pid: 1,
      exitCode: 0,
      exit: (status?: number) => this.end(status ?? process.exitCode),
      kill: () => this.end(0),
      on: () => process,
      once: (signal: string, listener: () => unknown) => {
        if (signal === 'SIGTERM') this.onSigterm = listener
        return process
      },
    }
    const console = {
      log: (...values: unknown[]) => this.print(values.join(' ')),
      error: (...values: unknown[]) => sim.log(`${this.process.name} prints ${values.join(' ')}`),
    }
    const scope = {
      require: (id: string) => this.modules[id] ?? (id.startsWith('.') ? this.own(file, id) : require(id)),
      module,
      process,
      console,
      atAwait: (place: string, value: unknown) => atAwait!(this, place, value),
    }
    const program = compileFunction(`var { exports } = module; ${code}`, Object.keys(scope), { filename: file })
    return program(...Object.values(scope))
  }

  private own(from: string, id: string): unknown {
    const file = join(dirname(from), extname(id) ? id : `${id}.js`)
    if (!this.files.has(file)) this.load(file, this.around.codeOf(file))
    return this.files.get(file)!.exports
  }

  private libraries(): Record<string, unknown> {
    const { sim, version, host, producer } = this.around
    const { kafkajs, plugin } = sim.modules
    const log = (fields: object, msg: string) => this.print(JSON.stringify({ ...fields, msg }))
    const logger = { debug: log, info: log, warn: log, error: log, child: () => logger }
    const tap = sim.transcript && new Tap(sim.transcript, this.process.name)
    const watched = (options: AssignorOptions) => this.watched(tap?.assignorOptions(options) ?? options)
    const clientOf = (client: kafkajs.KafkaConfig) => ({
      consumer: (config: kafkajs.ConsumerConfig) => this.consumer(client, config),
      producer: (config: kafkajs.ProducerConfig) => producer!(this, config),
    })
    function Kafka(client: kafkajs.KafkaConfig) {
      return clientOf(client)
    }
    return {
      kafkajs: { ...kafkajs, Kafka },
      'kafkajs-sticky-assignor': {
        cooperativeStickyAssignor: (options: AssignorOptions) =>
          plugin.cooperativeStickyAssignor(watched({ ...options, ...(version && { version }) })),
        stickyAssignor: (options: AssignorOptions = {}) => plugin.stickyAssignor(watched(options)),
      },
      pino: Object.assign(() => logger, { pino: () => logger, destination() {} }),
      'node:http': { createServer: () => ({ listen: () => ({ unref() {} }) }) },
      'node:os': { hostname: () => host ?? this.process.name, tmpdir: () => '.' },
      'node:timers/promises': { setTimeout: sleep },
    }
  }

  /** Tells `onError` what the functions among `options` throw. */
  private watched<Options extends object>(options: Options): Options {
    const { onError = () => {} } = this.around
    const watch =
      (call: (...values: unknown[]) => unknown) =>
      (...values: unknown[]) => {
        try {
          const result = call(...values)
          if (result instanceof Promise) result.catch(onError)
          return result
        } catch (error) {
          onError(error)
          throw error
        }
      }
    const entries = Object.entries(options).map(([key, value]) => [
      key,
      typeof value === 'function' ? watch(value) : value,
    ])
    return Object.fromEntries(entries)
  }

  private consumer(kafkaConfig: kafkajs.KafkaConfig | undefined, config: kafkajs.ConsumerConfig) {
    const { sim, unrecorded, secondTopic } = this.around
    // The simulation needs its own addresses, names and log.
    const { brokers, clientId, logCreator, ...client } = kafkaConfig ?? {}
    const service = sim.service({ ...config, client, runsIn: this.process }, unrecorded)
    service.assignor = config.partitionAssigners![0] as Assignor
    this.service = service
    const subscribe = ({ topics, ...rest }: kafkajs.ConsumerSubscribeTopics) =>
      service.consumer.subscribe({ topics: secondTopic ? [...topics, secondTopic.name] : topics, ...rest })
    return { ...service.consumer, subscribe, run: (options: RunOptions) => this.run(this.watched(options)) }
  }

  private run({ eachMessage, eachBatch, ...options }: RunOptions) {
    const { secondTopic, contentOf } = this.around
    const isAside = (topic: string) => topic === secondTopic?.name && !secondTopic.isShared
    function fill({ topic, partition }: kafkajs.TopicPartition, message: kafkajs.KafkaMessage) {
      const { key, value } = contentOf(topic, partition, Number(message.offset))
      Object.assign(message, { key: Buffer.from(key), value: Buffer.from(value) })
    }
    const handler: RunOptions = {}
    if (eachBatch)
      handler.eachBatch = payload => {
        for (const message of payload.batch.messages) fill(payload.batch, message)
        return isAside(payload.batch.topic) || eachBatch(payload)
      }
    else
      handler.eachMessage = payload => {
        fill(payload, payload.message)
        return isAside(payload.topic) || eachMessage!(payload)
      }
    return this.service.run({ ...options, ...handler })
  }
}
