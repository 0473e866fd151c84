// A process with one consumer. Records all that its user could see: events, log lines, requests.
import { Process } from '../runtime/clock.mjs'

const plansOnlyVariable = 'KAFKAJS_STICKY_ASSIGNOR_PLANS_ONLY'

export class Service {
  events = []
  lines = []
  requests = []

  /** `client` holds options for `new Kafka()`, and `assignor` for the assignor. `options` go to `kafka.consumer()`. */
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
  /** The partitions of this service, according to its last GROUP_JOIN. */
  get assigned() {
    return Object.values(this.emitted('GROUP_JOIN').at(-1)?.memberAssignment ?? {}).flat()
  }

  async subscribe() {
    await this.consumer.connect()
    await this.consumer.subscribe({ topics: [...this.sim.cluster.topics.keys()], fromBeginning: this.fromBeginning })
  }

  /** Takes the options of `consumer.run()`. Without a handler, records take no time. */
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

  /**
   * Commits offsets in a transaction, using a producer of the consumer's Kafka client.
   * A producer runs one transaction at a time, so each `id` gets its own producer.
   */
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
