/** Runs the recipes of examples/postgres with a real broker and a real database. long/ has the slow faults. */
import { expect } from '@jest/globals'
import { CompressionCodecs, CompressionTypes } from 'kafkajs'
import {
  BLOCKED,
  CUSTOMERS,
  cooperativeRecipes,
  editedCopy,
  hold,
  type Recipe,
  recipes,
  startWorking,
  type Testbed,
  testRecipe,
} from '../../test/support/postgres-recipe'
import { rewind } from '../../test/support/rewind'
import { linesOf } from '../../test/support/shutdown'
import { removeOnExit } from '../../test/support/watchdog'
import { freezeAndReturn, readsAfterJoin, shortTimeouts } from '../../test/support/write-through'

testRecipe(
  'write-through.js',
  'a pod that joins leaves the other cache warm, and a freeze loses no update',
  async bed => {
    const { first, kept, moved } = await readsAfterJoin(bed, editedCopy(shortTimeouts))
    expect({ kept, moved }).toEqual({ kept: 0, moved: CUSTOMERS / 2 })
    await freezeAndReturn(bed, first)
    await bed.expectEachRecordOnce()
  },
)

testRecipe('write-through.js', 'an order that another writer adds to a cached row is not overwritten', async bed => {
  const pod = bed.start()
  async function handles(order: number) {
    await bed.send([{ key: 'ada', value: JSON.stringify({ order }) }])
    await bed.prints(pod, RegExp(`^saved order ${order} `))
  }
  await handles(1)
  await bed.database.query(`UPDATE ${bed.table} SET orders = '[1,2]'`)
  await handles(3)
  expect(await bed.database.query(`SELECT orders FROM ${bed.table}`)).toEqual([{ orders: [1, 2, 3] }])
})

const changesMembers = (env: Record<string, string>) => async (bed: Testbed) => {
  const first = await startWorking(bed, env)
  await bed.withTraffic(async () => {
    const second = bed.start(env)
    await bed.prints(second, /^(wrote|saved)/)
    expect(await bed.exitOf(first, 'SIGTERM')).toBe(0)
    // The lock makes sure that the member has unwritten records when it is killed.
    const release = await hold(bed, `LOCK ${bed.table}`)
    await bed.connections(BLOCKED)
    await second.end('SIGKILL')
    await bed.database.query(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE ${BLOCKED}`)
    await release()
  })
  bed.start(env)
  await bed.send()
  await bed.expectEachRecordOnce()
}

const throughChanges = 'each record is stored once as members are added, stopped and killed'
for (const recipe of cooperativeRecipes) {
  testRecipe(recipe, throughChanges, changesMembers({ MAX_RECORDS: '10' }))

  testRecipe(recipe, 'an outage needs no restart, whether it breaks an idle or a busy connection', async bed => {
    const member = await startWorking(bed)
    await bed.database.stop()
    await bed.send()
    await bed.prints(member, /ECONNREFUSED/)
    await bed.database.start()
    await bed.expectEachRecordOnce()

    await hold(bed, `LOCK ${bed.table}`)
    await bed.send()
    await bed.connections(BLOCKED)
    await bed.database.stop()
    await bed.database.start()
    await bed.expectEachRecordOnce()
  })

  testRecipe(recipe, 'the pool does not hold a stopped process, even if its connection hangs', async bed => {
    const member = await startWorking(bed, { PGAPPNAME: 'member' })
    const [pid] = await bed.withTraffic(() => bed.connections("application_name = 'member'"))
    const cancel = removeOnExit('pid', String(pid))
    process.kill(pid!, 'SIGSTOP')
    expect(await bed.exitOf(member, 'SIGTERM').finally(() => process.kill(pid!, 'SIGCONT') && cancel())).toBe(0)
  })

  testRecipe(recipe, 'stores any bytes, and exits with 1 after a final crash or without a database', async bed => {
    const values = [null, Buffer.from([0, 255, 92, 34]), Buffer.alloc(0), Buffer.from('NULL')].map(value => ({ value }))
    await bed.send(values)
    const member = bed.start()
    await bed.expectEachRecordOnce()
    const rows = await bed.database.query(`SELECT value FROM ${bed.table} ORDER BY key`)
    expect(rows).toEqual(values)

    await bed.send(1, CompressionTypes.Snappy)
    expect(await bed.exitOf(member)).toBe(1)
    expect(linesOf(member, /Crash.*Snappy compression not implemented/)).not.toEqual([])

    await bed.database.stop()
    const late = bed.start()
    expect(await bed.exitOf(late)).toBe(1)
    expect(late.output.join('\n')).toMatch(/^Error: Could not create the tables.*ECONNREFUSED/ms)
  })
}

// The recipes have no Snappy codec. This one writes up to 60 bytes as a single literal, which the broker accepts.
CompressionCodecs[CompressionTypes.Snappy] = () => ({
  compress: ({ buffer }: { buffer: Buffer }) => Buffer.from([buffer.length, (buffer.length - 1) << 2, ...buffer]),
})

testRecipe('own-offsets.js', 'a group that adopts it replays nothing, and stored offsets then rule', async bed => {
  const { groupId, topic, database, admin } = bed
  const commitEnds = async () => admin.setOffsets({ groupId, topic, partitions: await admin.fetchTopicOffsets(topic) })
  await bed.send()
  await commitEnds()
  const handledBefore = await bed.committed()
  const first = bed.start()
  await bed.send()
  await bed.expectEachRecordOnce(handledBefore)
  expect(await bed.exitOf(first, 'SIGINT')).toBe(0)

  // Kafka is now ahead of the database, as after a restore. The rows of another group or topic must not count.
  await bed.send()
  await commitEnds()
  await database.query(`INSERT INTO consumer_offsets VALUES ('z', '${topic}', 0, 15), ('${groupId}', 'z', 0, 15)`)
  await bed.send()
  bed.start()
  await bed.expectEachRecordOnce(handledBefore)
})

/** Copies the recipe's tables, and returns a function that restores them. */
async function backUp({ database, table }: Testbed, recipe: Recipe) {
  const tables = recipe === 'own-offsets.js' ? [table, 'consumer_offsets'] : [table]
  const forEachTable = (sql: (name: string) => string) => database.query(tables.map(sql).join(';'))
  await forEachTable(name => `CREATE TABLE ${name}_backup AS TABLE ${name}`)
  return () => forEachTable(name => `DELETE FROM ${name}; INSERT INTO ${name} TABLE ${name}_backup`)
}

/** Runs a member until it has read the backlog and some new records. Returns how the database differs from the topic. */
async function catchUp(bed: Testbed, newRecords?: number) {
  await bed.send(newRecords)
  const member = bed.start()
  const counts = await bed.audit()
  expect(await bed.exitOf(member, 'SIGTERM')).toBe(0)
  return counts
}

for (const recipe of recipes)
  testRecipe(recipe, 'a rewind after a restore brings back the records that the backup lacks', async bed => {
    // The backup has nothing of most partitions, and lacks records that are older than the backup.
    expect(await catchUp(bed, 1)).toEqual({ missing: 0, extra: 0 })
    await bed.send()
    const restore = await backUp(bed, recipe)
    await catchUp(bed)
    await restore()
    expect((await bed.audit()).missing).toBeGreaterThan(0)

    await rewind(bed.admin, bed.groupId, bed.topic)
    expect(await catchUp(bed)).toEqual({ missing: 0, extra: 0 })
  })

testRecipe('own-offsets.js', 'rows lost under a running member return only without the stored offsets', async bed => {
  const member = await startWorking(bed)
  const restore = await backUp(bed, 'own-offsets.js')
  await bed.send(8)
  await bed.expectEachRecordOnce()
  await restore()
  await bed.send()
  await bed.audit()
  expect(await bed.exitOf(member, 'SIGTERM')).toBe(0)

  await rewind(bed.admin, bed.groupId, bed.topic)
  expect((await catchUp(bed)).missing).toBe(8)

  await bed.database.query(`DELETE FROM consumer_offsets WHERE group_id = '${bed.groupId}'`)
  await rewind(bed.admin, bed.groupId, bed.topic)
  expect((await catchUp(bed)).missing).toBe(0)
})
