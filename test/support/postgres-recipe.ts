/** Runs the recipes of examples/postgres. Each test has its own topic, group, admin client and PostgreSQL server. */
import { randomUUID } from 'node:crypto'
import { copyFileSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from '@jest/globals'
import { CompressionTypes } from 'kafkajs'
import { clientOf, stableOwners } from './broker-view'
import { startPostgres } from './postgres'
import { type Program, startProgram } from './program'
import { root } from './root'
import { connectAdmin, sharedKafka } from './shared-kafka'
import { linesOf } from './shutdown'
import { createTopics } from './topics'
import { sleep, until } from './wait'
import { temporaryDirectory } from './watchdog'

export const PARTITIONS = 4
/** Customer `n` has the key `n`, and the partition `n % PARTITIONS`. */
export const CUSTOMERS = 2 * PARTITIONS

type Value = Buffer | string | null

/** How a recipe stores the records of a test, which are numbered. */
interface Layout {
  table: string
  recordOf(number: number): { key: string; value: Value }
  /** An SQL expression for the numbers of the records in a row. */
  numbers: string
}

const rowForEachRecord = (table: string): Layout => ({
  table,
  recordOf: number => ({ key: String(number), value: 'x' }),
  numbers: "encode(key, 'escape')::int",
})

const layouts = {
  'buffer.js': rowForEachRecord('order_records'),
  'own-offsets.js': rowForEachRecord('order_log'),
  'write-through.js': {
    table: 'customer_orders',
    recordOf: order => ({ key: String(order % CUSTOMERS), value: JSON.stringify({ order }) }),
    numbers: 'jsonb_array_elements_text(orders)::int',
  },
} satisfies Record<string, Layout>
export type Recipe = keyof typeof layouts
export const recipes = Object.keys(layouts) as Recipe[]
export const cooperativeRecipes: Recipe[] = ['buffer.js', 'own-offsets.js']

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
  const { table, recordOf, numbers } = layouts[recipe]
  const admin = await connectAdmin()
  const [database] = await Promise.all([startPostgres(), createTopics(admin, { [topic]: PARTITIONS })])
  const retry = { retries: 100, initialRetryTime: 100, maxRetryTime: 500 }
  const producer = clientOf(sharedKafka, { retry }).producer({ idempotent: true, maxInFlightRequests: 1 })
  await producer.connect()
  const programs: Program[] = []
  const lastLines = ({ output }: Program) => output.slice(-10).map(line => line.slice(0, 400))
  const explain = () => programs.flatMap(lastLines).join('\n')
  const wait = <T>(what: string, probe: () => T | false | Promise<T | false>) =>
    until(what, probe, { explain, everyMs: 200 })
  let sent = 0

  /** Sends records to each partition in turn: a number of valid ones, or one for each of the given changes. */
  async function send(records: number | { key?: Value; value?: Value }[] = 20, compression = CompressionTypes.None) {
    const changes = typeof records === 'number' ? Array(records).fill({}) : records
    const messages = changes.map(change => ({ partition: sent % PARTITIONS, ...recordOf(sent++), ...change }))
    await producer.send({ topic, messages, compression })
  }

  /** How many records the group has committed to Kafka. */
  async function committed(): Promise<number> {
    const [offsets] = await admin.fetchOffsets({ groupId, topics: [topic] })
    return offsets!.partitions.reduce((sum, { offset }) => sum + Math.max(0, Number(offset)), 0)
  }

  /** Waits until Kafka shows no lag, and compares the database with the records from number `from` on. */
  async function audit(from = 0) {
    await wait('that all records are committed', async () => {
      const lag = sent - (await committed())
      if (lag !== 0) throw new Error(`the lag is ${lag} of ${sent} records`)
      return true
    })
    const [counts] = await database.query<{ missing: number; extra: number }>(`
      SELECT count(*) FILTER (WHERE copies IS NULL)::int AS missing,
        coalesce(sum(copies - (wanted IS NOT NULL)::int), 0)::int AS extra
      FROM (SELECT ${numbers} AS number, count(*) AS copies FROM ${table} GROUP BY 1) AS stored
      FULL JOIN generate_series(${from}, ${sent - 1}) AS wanted ON wanted = number`)
    return counts!
  }

  return {
    topic,
    groupId,
    table,
    database,
    admin,
    send,
    committed,
    audit,
    until: wait,
    settled: (size: number) => stableOwners(admin, groupId, size, [topic], explain),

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
        while (isRunning) await Promise.all([send(PARTITIONS), sleep(200)])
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
      expect(await audit(from)).toEqual({ missing: 0, extra: 0 })
    },

    close: () => Promise.all([...programs.map(each => each.end('SIGKILL')), producer.disconnect(), database.stop()]),
  }
}

/** Starts a member, and waits until it has stored some records. */
export async function startWorking(bed: Testbed, env?: Record<string, string>, folder?: string): Promise<Program> {
  const member = bed.start(env, folder)
  await bed.send()
  await bed.expectEachRecordOnce()
  return member
}

export type Edit = [file: string, from: string | RegExp, to: string]

/** Copies the recipes to a new folder and edits them, as a user would. Returns the folder, for `start()`. */
export function editedCopy(...edits: Edit[]): string {
  const example = join(root, 'examples/postgres')
  const folder = temporaryDirectory('recipes')
  symlinkSync(join(example, 'node_modules'), join(folder, 'node_modules'))
  for (const file of readdirSync(example))
    if (file.endsWith('.js')) copyFileSync(join(example, file), join(folder, file))
  for (const [file, from, to] of edits) {
    const code = readFileSync(join(folder, file), 'utf8')
    expect(code).toMatch(from)
    writeFileSync(join(folder, file), code.replace(from, to))
  }
  return folder
}

/** Makes each commit wait for the replica `name`, after it has been written. An empty name ends that. */
export async function waitForReplica({ database }: Testbed, name: string): Promise<void> {
  await database.query(`ALTER SYSTEM SET synchronous_standby_names = '${name}'`)
  await database.query('SELECT pg_reload_conf()')
}

/** Runs `sql` in a transaction that stays open. Returns a function that rolls the transaction back. */
export async function hold({ database }: Testbed, sql: string) {
  const client = await database.connect()
  await client.query(`BEGIN; ${sql}`)
  return () => client.end()
}

export const BLOCKED = "wait_event_type = 'Lock'"

/** Sends records, and freezes a pod with SIGSTOP while all `pods` that are running wait to write to `table`. */
export async function freezeInWrite(bed: Testbed, { child }: Program, { table = bed.table, pods = 1 } = {}) {
  const release = await hold(bed, `LOCK ${table}`)
  await bed.send()
  await bed.connections(BLOCKED, pods)
  child.kill('SIGSTOP')
  await release()
}
