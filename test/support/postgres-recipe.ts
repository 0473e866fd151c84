/** Runs the recipes of examples/postgres. Each test has its own topic, group and PostgreSQL server. */
import { randomUUID } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from '@jest/globals'
import { CompressionTypes } from 'kafkajs'
import { clientOf, stableOwners } from './broker-view'
import { startPostgres } from './postgres'
import { type Program, startProgram } from './program'
import { sharedAdmin, sharedKafka } from './shared-kafka'
import { linesOf } from './shutdown'
import { createTopics } from './topics'
import { sleep, until } from './wait'

const PARTITIONS = 4
const tables = { 'buffer.js': 'order_records', 'own-offsets.js': 'order_log' }
type Recipe = keyof typeof tables
export const recipes = Object.keys(tables) as Recipe[]

// Once one of the concurrent tests has ended, jest refuses to load modules. kafkajs loads a request at its first use.
const requests = dirname(require.resolve('kafkajs/src/protocol/requests'))
for (const file of readdirSync(requests, { recursive: true, encoding: 'utf8' }))
  if (/(request|response)\.js$/.test(file)) require(join(requests, file))

export function testRecipe(recipe: Recipe, name: string, body: (bed: Testbed) => Promise<void>): void {
  test.concurrent(`${recipe}: ${name} (needs PostgreSQL)`, async () => {
    const bed = await startTestbed(recipe)
    await body(bed).finally(bed.close)
  })
}

export type Testbed = Awaited<ReturnType<typeof startTestbed>>

async function startTestbed(recipe: Recipe) {
  const topic = `postgres-${randomUUID()}`
  const groupId = topic
  const table = tables[recipe]
  const [database] = await Promise.all([startPostgres(), createTopics(sharedAdmin, { [topic]: PARTITIONS })])
  const retry = { retries: 100, initialRetryTime: 100, maxRetryTime: 500 }
  const producer = clientOf(sharedKafka, { retry }).producer({ idempotent: true, maxInFlightRequests: 1 })
  await producer.connect()
  const programs: Program[] = []
  const lastLines = ({ output }: Program) => output.slice(-10).map(line => line.slice(0, 400))
  const explain = () => programs.flatMap(lastLines).join('\n')
  const wait = <T>(what: string, probe: () => T | false | Promise<T | false>) =>
    until(what, probe, { explain, everyMs: 200 })
  let sent = 0

  /** Sends records to each partition in turn. A record's key is its number. */
  async function send(values: (Buffer | string | null)[] = Array(20).fill('x'), compression = CompressionTypes.None) {
    const messages = values.map(value => ({ partition: sent % PARTITIONS, key: String(sent++), value }))
    await producer.send({ topic, messages, compression })
  }

  /** How many records the group has committed to Kafka. */
  async function committed(): Promise<number> {
    const [offsets] = await sharedAdmin.fetchOffsets({ groupId, topics: [topic] })
    return offsets!.partitions.reduce((sum, { offset }) => sum + Math.max(0, Number(offset)), 0)
  }

  return {
    topic,
    groupId,
    table,
    database,
    send,
    committed,
    until: wait,
    settled: (size: number) => stableOwners(sharedAdmin, groupId, size, [topic], explain),

    start(env: Record<string, string> = {}, folder = 'postgres'): Program {
      const kafka = { BROKERS: sharedKafka.brokers.join(','), TOPIC: topic, GROUP_ID: groupId }
      // With jest's NODE_ENV, kafkajs would retry with other defaults than it does for a user.
      programs.push(startProgram(join(folder, recipe), { NODE_ENV: 'production', ...kafka, ...database.env, ...env }))
      return programs.at(-1)!
    },

    /** Sends records for as long as `action` runs. */
    async withTraffic<T>(action: () => Promise<T>): Promise<T> {
      let isRunning = true
      const traffic = async () => {
        while (isRunning) await Promise.all([send(Array(PARTITIONS).fill('x')), sleep(200)])
      }
      const [result] = await Promise.all([action().finally(() => (isRunning = false)), traffic()])
      return result
    },

    prints: (program: Program, pattern: RegExp, count = 1) =>
      wait(`${count} lines that match ${pattern}`, () => linesOf(program, pattern).length >= count),

    /** Sends `signal`, if any, and returns the exit status. */
    async exitOf({ child, exited }: Program, signal?: NodeJS.Signals) {
      if (signal) child.kill(signal)
      await wait('that the process exits', () => child.stdout!.readableEnded)
      return exited
    },

    /** Waits for `count` connections whose rows of pg_stat_activity meet `condition`, and returns their process ids. */
    connections: (condition: string, count = 1) =>
      wait(`${count} connections with ${condition}`, async () => {
        const rows = await database.query<{ pid: number }>(`SELECT pid FROM pg_stat_activity WHERE ${condition}`)
        return rows.length >= count && rows.map(({ pid }) => pid)
      }),

    /** Waits until Kafka shows no lag. The database must then have each record from number `from` on, and only once. */
    async expectEachRecordOnce(from = 0): Promise<void> {
      await wait('that all records are committed', async () => {
        const lag = sent - (await committed())
        if (lag !== 0) throw new Error(`the lag is ${lag} of ${sent} records`)
        return true
      })
      const counts = await database.query(`
        SELECT count(*) FILTER (WHERE copies IS NULL)::int AS missing,
          coalesce(sum(copies - (wanted IS NOT NULL)::int), 0)::int AS extra
        FROM (SELECT encode(key, 'escape')::int AS number, count(*) AS copies FROM ${table} GROUP BY 1) AS stored
        FULL JOIN generate_series(${from}, ${sent - 1}) AS wanted ON wanted = number`)
      expect(counts).toEqual([{ missing: 0, extra: 0 }])
    },

    close: () => Promise.all([...programs.map(each => each.end('SIGKILL')), producer.disconnect(), database.stop()]),
  }
}

/** Starts a member, and waits until it has stored some records. */
export async function startWorking(bed: Testbed, env?: Record<string, string>): Promise<Program> {
  const member = bed.start(env)
  await bed.send()
  await bed.expectEachRecordOnce()
  return member
}

/** Runs `sql` in a transaction that stays open. Returns a function that rolls the transaction back. */
export async function hold({ database }: Testbed, sql: string) {
  const client = await database.connect()
  await client.query(`BEGIN; ${sql}`)
  return () => client.end()
}

export const BLOCKED = "wait_event_type = 'Lock'"
