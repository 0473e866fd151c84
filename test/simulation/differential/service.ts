// @ts-nocheck
// A simulated process with one kafkajs consumer. It records the consumer's events, log lines and requests for tests to inspect.
import { Process } from '../runtime/clock'

const plansOnlyVariable = 'KAFKAJS_STICKY_ASSIGNOR_PLANS_ONLY'

export class Service {
  events = []
  lines = []
  requests = []

  /**
   * `client` holds options for `new Kafka()`, `assignor` options for the package's assignor factory, and
   * `fromBeginning` goes to `subscribe()`. `plansOnly` sets KAFKAJS_STICKY_ASSIGNOR_PLANS_ONLY for this consumer.
   * All other options go to `kafka.consumer()`.
   */
  constructor(sim, { client, assignor, fromBeginning = true, plansOnly = false, ...options } = {}) {
    const { kafkajs, plugin } = sim.modules
    const name = `m${sim.services.length}`
    Object.assign(this, { sim, name, fromBeginning, process: new Process(sim.services.length + 1, name) })
    this.process.onRequest = (api, link) => {
      this.requests.push({ api, link })
      this.onRequest?.(api, link)
    }
    this.kafka = sim.createClient(this.process, { logCreator: () => entry => this.onLog(entry), ...client })
    if (plansOnly) process.env[plansOnlyVariable] = '1'
    this.assignor = sim.assigner === 'stock' ? kafkajs.PartitionAssigners.roundRobin : plugin[sim.assigner](assignor)
    this.consumer = this.kafka.consumer({ groupId: 'group', partitionAssigners: [this.assignor], ...options })
    delete process.env[plansOnlyVariable]
    for (const type of Object.keys(this.consumer.events).filter(type => !type.startsWith('REQUEST')))
      this.on(type, payload => this.record(type, payload))
  }

  on(type, listener) {
    this.consumer.on(this.consumer.events[type], ({ payload }) => listener(payload))
    return this
  }
  record(type, payload) {
    this.events.push({ type, payload, at: this.sim.now })
    if (this.sim.trace) this.sim.log(`${this.name} ${type} ${JSON.stringify(payload ?? {}).slice(0, 200)}`)
  }
  onLog({ label, log: { timestamp, logger, ...line } }) {
    this.lines.push({ label, ...line })
    if (this.sim.trace) this.sim.log(`${this.name} ${label} ${JSON.stringify(line).slice(0, 400)}`)
  }

  emitted(type, since = 0) {
    return this.events.filter(event => event.type === type && event.at >= since).map(({ payload }) => payload)
  }
  hasLogged(pattern) {
    return this.lines.some(line => pattern.test(JSON.stringify(line)))
  }
  sent(api) {
    return this.requests.filter(request => request.api === api)
  }
  get assigned() {
    return Object.values(this.emitted('GROUP_JOIN').at(-1)?.memberAssignment ?? {}).flat()
  }

  async subscribe() {
    await this.consumer.connect()
    await this.consumer.subscribe({ topics: [...this.sim.cluster.topics.keys()], fromBeginning: this.fromBeginning })
  }

  /**
   * Connects, subscribes to all topics, and calls `consumer.run(run)`. Unless `run` has an `eachBatch`, each record is passed to
   * the optional `run.eachMessage` and then added to `sim.handled`.
   */
  async start(run = {}) {
    const eachMessage = async payload => {
      const { partition, message } = payload
      const waitMs = Date.now() - Number(message.timestamp)
      await run.eachMessage?.(payload)
      this.sim.handled.push({ partition, offset: Number(message.offset), waitMs })
    }
    await this.subscribe()
    await this.consumer.run(Object.freeze(run.eachBatch ? run : { ...run, eachMessage }))
    return this
  }

  /** Commits offsets in a transaction. A producer runs one transaction at a time, so each `id` gets its own producer. */
  async transact({ topics }, { id = 0, outcome = 'commit' } = {}) {
    const createPartitioner = this.sim.modules.kafkajs.Partitioners.DefaultPartitioner
    this.producers ??= {}
    if (!this.producers[id]) {
      this.producers[id] = this.kafka.producer({ transactionalId: `${this.name}-${id}`, createPartitioner })
      await this.producers[id].connect()
    }
    const transaction = await this.producers[id].transaction()
    await transaction.sendOffsets({ consumerGroupId: 'group', topics })
    await transaction[outcome]()
  }
}
