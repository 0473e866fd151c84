/** The deploy that introduces a recipe of examples/postgres, and its rollback. The old pods run stock kafkajs. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from '@jest/globals'
import { editedCopy, type Recipe, startWorking, type Testbed, testRecipe } from '../../test/support/postgres-recipe'
import type { Program } from '../../test/support/program'

/** The handlers of the old pods, which write each record straight to the recipe's table. */
const oldHandlers: Record<Recipe, string> = {
  'buffer.js': `
    const sql = 'INSERT INTO order_records VALUES ($1, $2, $3, $4, $5) ON CONFLICT DO NOTHING'
    await pool.query(sql, [topic, partition, offset, key, value])`,
  'own-offsets.js': "await pool.query('INSERT INTO order_log VALUES ($1, $2)', [key, value])",
  'write-through.js': `
    const { rows } = await pool.query('SELECT orders FROM customer_orders WHERE customer = $1', [String(key)])
    const orders = [...new Set(rows[0]?.orders).add(JSON.parse(value).order)]
    const sql = 'INSERT INTO customer_orders VALUES ($1, $2) ON CONFLICT (customer) DO UPDATE SET orders = $2'
    await pool.query(sql, [String(key), JSON.stringify(orders)])`,
}

/** Returns a folder, for `start()`, in which an old pod's program has taken the place of the recipe. */
function withoutRecipe(recipe: Recipe): string {
  const folder = editedCopy()
  const program = `
    const { Kafka } = require('kafkajs')
    const { pool } = require('./pool')
    const { BROKERS, GROUP_ID, TOPIC } = process.env
    const consumer = new Kafka({ brokers: BROKERS.split(',') }).consumer({ groupId: GROUP_ID })
    async function eachMessage({ topic, partition, message: { offset, key, value } }) { ${oldHandlers[recipe]} }
    async function main() {
      await require('./${recipe.replace('.js', '-sql')}').createTables()
      await consumer.connect()
      await consumer.subscribe({ topics: [TOPIC], fromBeginning: true })
      await consumer.run({ eachMessage })
    }
    process.once('SIGTERM', () => consumer.disconnect().then(() => process.exit()))
    main()`
  writeFileSync(join(folder, recipe), program)
  return folder
}

const stop = async (bed: Testbed, pod: Program) => expect(await bed.exitOf(pod, 'SIGTERM')).toBe(0)

/** Plays a rolling deploy, a rollback that is called off, and a whole one, so that partitions go back and forth. */
async function rollForthAndBack(bed: Testbed, oldFolder: string) {
  async function worksWith(pods: number) {
    await bed.withTraffic(() => bed.settled(pods))
    await bed.send()
    return bed.audit()
  }
  let old = await startWorking(bed, {}, oldFolder)
  const next = bed.start()
  await worksWith(2)
  for (let rollback = 0; rollback < 2; rollback++) {
    await bed.withTraffic(() => stop(bed, old))
    await worksWith(1)
    old = bed.start({}, oldFolder)
    await worksWith(2)
  }
  await bed.withTraffic(() => stop(bed, next))
  return worksWith(1)
}

for (const recipe of ['write-through.js', 'buffer.js'] as const)
  testRecipe(
    recipe,
    'a rolling deploy from pods without the recipe loses no order, nor does the rollback',
    async bed => {
      expect(await rollForthAndBack(bed, withoutRecipe(recipe))).toEqual({ missing: 0, extra: 0 })
    },
  )

testRecipe('own-offsets.js', 'beside pods without the recipe, records count twice, but none is lost', async bed => {
  const { missing, extra } = await rollForthAndBack(bed, withoutRecipe('own-offsets.js'))
  expect(missing).toBe(0)
  expect(extra).toBeGreaterThan(0)
})

/** Adopts own-offsets.js and drops it again. Each version has stopped before the next one starts. */
async function adoptAndDrop(bed: Testbed): Promise<void> {
  const oldFolder = withoutRecipe('own-offsets.js')
  for (const folder of [oldFolder, undefined, oldFolder]) await stop(bed, await startWorking(bed, {}, folder))
}

testRecipe(
  'own-offsets.js',
  'each record counts once if versions never overlap, and a rollback deletes the offsets',
  async bed => {
    await adoptAndDrop(bed)
    await bed.database.query(`DELETE FROM consumer_offsets WHERE group_id = '${bed.groupId}'`)
    await startWorking(bed)
  },
)

testRecipe(
  'own-offsets.js',
  'offsets that a rollback has left behind make the next adoption repeat records',
  async bed => {
    await adoptAndDrop(bed)
    await bed.send()
    bed.start()
    expect((await bed.audit()).extra).toBeGreaterThan(0)
  },
)
