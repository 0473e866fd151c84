/** The faults of the recipes of examples/postgres that take timeouts, or much data. */
import { expect } from '@jest/globals'
import {
  BLOCKED,
  cooperativeRecipes,
  editedCopy,
  freezeInWrite,
  hold,
  recipes,
  startWorking,
  testRecipe,
  waitForReplica,
} from '../../test/support/postgres-recipe'
import type { Program } from '../../test/support/program'
import { startProxies } from '../../test/support/proxy'
import { expectStopDuringStart, linesOf, stopsDuringStart } from '../../test/support/shutdown'

const writesOf = (member: Program) => linesOf(member, /^wrote/).map(line => Number(line.split(' ')[1]))

testRecipe('own-offsets.js', 'a member frozen in a transaction blocks nobody, and counts nothing twice', async bed => {
  const frozen = await startWorking(bed)
  await freezeInWrite(bed, frozen, { table: 'consumer_offsets' })
  const other = bed.start()
  await bed.expectEachRecordOnce()
  frozen.child.kill('SIGCONT')
  await bed.settled(2)
  expect(await bed.exitOf(other, 'SIGTERM')).toBe(0)
  await bed.send()
  await bed.expectEachRecordOnce()
})

testRecipe('own-offsets.js', 'a record counts once if its COMMIT times out but succeeds', async bed => {
  const member = await startWorking(bed)
  await waitForReplica(bed, 'missing')
  await bed.withTraffic(() => bed.connections("wait_event = 'SyncRep'"))
  // The record's retry waits for the first transaction.
  await bed.connections(BLOCKED)
  await waitForReplica(bed, '')
  await bed.expectEachRecordOnce()
  await bed.prints(member, /^skipped/)
})

testRecipe('own-offsets.js', 'a locked table is logged as a stall of the whole consumer, with its error', async bed => {
  const member = await startWorking(bed)
  const release = await hold(bed, `LOCK ${bed.table}`)
  await bed.send()
  await bed.prints(member, /Error when calling eachMessage/, 2)
  await bed.prints(member, /the consumer has been stalled for \d+ s: its handler fails: .*timeout/)
  await release()
  await bed.expectEachRecordOnce()
})

/** Returns a folder whose own-offsets.js runs `code` at the end of its first saveResult(). */
const withFirstSave = (code: string) =>
  editedCopy(
    ['own-offsets-sql.js', /^/, 'let saves = 0\n'],
    ['own-offsets-sql.js', /^.*INSERT INTO order_log.*$/m, `$&\nif (++saves === 1) ${code}`],
  )

for (const [what, code, line] of [
  ['catches an SQL error', "await client.query('SELECT 1 / 0').catch(() => {})", /rolled back/],
  ['throws the TypeError of fetch()', "await fetch('http://127.0.0.1:1')", /fetch failed/],
] as const)
  testRecipe('own-offsets.js', `a record is retried if saveResult() ${what}`, async bed => {
    const member = bed.start({}, withFirstSave(code))
    await bed.send()
    await bed.expectEachRecordOnce()
    await bed.prints(member, line)
  })

testRecipe('buffer.js', 'the buffer is written after an outage in which a pod has come and gone', async bed => {
  const member = await startWorking(bed)
  // Only writes fail, because a pod cannot start without a database.
  await bed.database.query('ALTER TABLE order_records ADD CONSTRAINT outage CHECK (false) NOT VALID')
  const failure = /^The buffer could not be written/
  await bed.send()
  await bed.prints(member, failure)
  const visitor = bed.start()
  await bed.prints(visitor, failure)
  expect(await bed.exitOf(visitor, 'SIGTERM')).toBe(0)
  await bed.settled(1)
  // During these flushes, the member is given records again that are still in its buffer.
  await bed.prints(member, failure, linesOf(member, failure).length + 6)
  await bed.database.query('ALTER TABLE order_records DROP CONSTRAINT outage')
  await bed.expectEachRecordOnce()
})

for (const change of ['stop', 'rebalance'])
  testRecipe('buffer.js', `with writes of 9 s, a ${change} commits what has been written`, async bed => {
    const first = await startWorking(bed)
    await bed.database.query(`
      CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql
        AS 'BEGIN PERFORM pg_sleep_until(now() + interval ''9 s''); RETURN NULL; END';
      CREATE TRIGGER slow AFTER INSERT ON order_records EXECUTE FUNCTION slow()`)
    const second = await bed.withTraffic(async () => {
      // In the worst case a write has just begun, and more records have come since.
      await bed.connections("wait_event = 'PgSleep' AND now() - query_start > interval '0.5 s'")
      if (change === 'stop') expect(await bed.exitOf(first, 'SIGTERM')).toBe(0)
      const next = bed.start()
      await bed.prints(next, /^wrote/)
      return next
    })
    await bed.expectEachRecordOnce()
    const written = [first, second].flatMap(writesOf).reduce((sum, count) => sum + count)
    const twice = written - (await bed.committed())
    expect({ twice, late: linesOf(first, /callback-/) }).toEqual({ twice: 0, late: [] })
  })

for (const recipe of recipes) {
  testRecipe(recipe, 'an outage that lasts until the consumer crashes needs no restart', async bed => {
    const member = await startWorking(bed, { MAX_RECORDS: '10' })
    await bed.database.stop()
    await bed.withTraffic(() => bed.prints(member, /Restarting the consumer/))
    await bed.database.start()
    await bed.expectEachRecordOnce()
  })

  testRecipe(recipe, 'a database that hangs is reported, and a stop during that loses nothing', async bed => {
    const proxy = (await startProxies([`127.0.0.1:${bed.database.env.PGPORT}`]))[0]!
    try {
      const member = await startWorking(bed, { PGPORT: String(proxy.port) })
      proxy.impairment = { stalled: true }
      await bed.send()
      // First the query on the open connection times out, and then a new connection.
      await bed.prints(member, /connection timeout/)
      expect(await bed.exitOf(member, 'SIGTERM')).toBe(0)
    } finally {
      proxy.close()
    }
    await startWorking(bed)
  })
}

testRecipe('own-offsets.js', 'pods that create the tables at the same moment all start', async bed => {
  const release = await hold(bed, `CREATE TABLE ${bed.table} ()`)
  const pods = [bed.start(), bed.start()]
  await bed.connections(BLOCKED, pods.length)
  await release()
  await bed.settled(pods.length)
})

testRecipe(
  'buffer.js',
  'writes more values than a statement has parameters, and splits large records up',
  async bed => {
    const member = await startWorking(bed, { MAX_RECORDS: '100000' })
    await bed.send(40_000)
    await bed.expectEachRecordOnce()
    // Without a limit in bytes, one write would take most of this backlog.
    expect(await bed.exitOf(member, 'SIGTERM')).toBe(0)
    for (let i = 0; i < 40; i++) await bed.send([{ value: Buffer.alloc(900_000) }])
    const next = bed.start()
    await bed.expectEachRecordOnce()
    expect(Math.max(...writesOf(next))).toBeLessThan(15)
  },
)

for (const recipe of cooperativeRecipes) testRecipe(recipe, stopsDuringStart, bed => expectStopDuringStart(bed.start))
