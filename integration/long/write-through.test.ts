/** The races and faults of examples/postgres/write-through.js. postgres.test.ts has the outages of its database. */
import { expect } from '@jest/globals'
import {
  BLOCKED,
  CUSTOMERS,
  editedCopy,
  freezeInWrite,
  hold,
  startWorking,
  testRecipe,
  waitForReplica,
} from '../../test/support/postgres-recipe'
import { beforeTheJoin, expectStopDuringStart } from '../../test/support/shutdown'
import { freezeAndReturn, readsAfterJoin, shortTimeouts } from '../../test/support/write-through'

const recipe = 'write-through.js'

testRecipe(recipe, 'without the cache, the rows of partitions that stay are read again', async bed => {
  const { kept } = await readsAfterJoin(bed, editedCopy(shortTimeouts, [recipe, 'cache.get(customer) ?? ', '']))
  expect(kept).toBeGreaterThan(0)
})

testRecipe(recipe, 'without the condition, a freeze loses updates', async bed => {
  const folder = editedCopy(shortTimeouts, ['write-through-sql.js', 'xmin = $3', '($& OR true)'])
  const { first } = await readsAfterJoin(bed, folder)
  await freezeAndReturn(bed, first)
  expect((await bed.audit()).missing).toBeGreaterThan(0)
})

testRecipe(recipe, 'a pod that is frozen in a batch, and writes on after its removal, undoes no update', async bed => {
  const frozen = await startWorking(bed)
  await freezeInWrite(bed, frozen)
  await startWorking(bed)
  frozen.child.kill('SIGCONT')
  await bed.settled(2)
  await bed.expectEachRecordOnce()
  expect(await bed.exitOf(frozen, 'SIGTERM')).toBe(0)
})

testRecipe(recipe, 'two pods create and update one row at once, as when its key changes the partition', async bed => {
  bed.start()
  bed.start()
  await bed.settled(2)
  for (const statement of ['INSERT', 'UPDATE']) {
    // This lock lets both pods read the row, but not write it.
    const release = await hold(bed, `LOCK ${bed.table} IN SHARE MODE`)
    await bed.send(Array(20).fill({ key: 'in every partition' }))
    await bed.connections(`${BLOCKED} AND query ~ '${statement}'`, 2)
    await release()
    await bed.expectEachRecordOnce()
  }
})

testRecipe(recipe, 'an order counts once if its write times out but succeeds', async bed => {
  const member = await startWorking(bed)
  await waitForReplica(bed, 'missing')
  await bed.withTraffic(() => bed.prints(member, /Error when calling eachMessage.*timeout/))
  await waitForReplica(bed, '')
  await bed.expectEachRecordOnce()
})

testRecipe(recipe, 'an order counts once if it comes again after newer ones', async bed => {
  expect(await bed.exitOf(await startWorking(bed), 'SIGINT')).toBe(0)
  await bed.admin.deleteGroups([bed.groupId])
  expect(await bed.committed()).toBe(0)
  await startWorking(bed)
})

testRecipe(recipe, 'the cache does not bring deleted rows back', async bed => {
  await startWorking(bed)
  const deleted = await bed.committed()
  await bed.database.query(`DELETE FROM ${bed.table}`)
  await bed.send(CUSTOMERS)
  await bed.expectEachRecordOnce(deleted)
})

testRecipe(recipe, 'a write that never takes effect is reported, and retried', async bed => {
  const member = await startWorking(bed)
  await bed.database.query(`
    CREATE FUNCTION ignore() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
    CREATE TRIGGER ignore BEFORE UPDATE ON ${bed.table} FOR EACH ROW EXECUTE FUNCTION ignore()`)
  await bed.send()
  await bed.prints(member, /Error when calling eachMessage.*The row of \d has changed/)
  await bed.database.query(`DROP TRIGGER ignore ON ${bed.table}`)
  await bed.expectEachRecordOnce()
})

for (const [what, record, reason] of [
  ['no key', { key: null }, 'its key must'],
  ['a key that is no text', { key: Buffer.from([255]) }, 'its key must'],
  ["Java's integer as its key", { key: Buffer.from([0, 0, 0, 7]) }, 'its key must'],
  ['no value', { value: null }, 'its value must'],
  ['no JSON', { value: 'x' }, '.*JSON'],
  ['no order', { value: '{}' }, 'its value must'],
] as const)
  testRecipe(recipe, `a record with ${what} is named in an error, and is not skipped`, async bed => {
    await bed.send([record])
    await bed.prints(bed.start(), RegExp(`The record ${bed.topic}-0@0 is invalid: ${reason}`), 2)
    expect(await bed.committed()).toBe(0)
  })

// kafkajs' own loop sends no LeaveGroup if it is stopped during its first join.
testRecipe(recipe, 'a SIGTERM before the first join ends the process, and leaves no member', bed =>
  expectStopDuringStart(bed.start, beforeTheJoin),
)
