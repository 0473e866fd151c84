// The SQL of own-offsets.js. Replace the table order_log and saveResult() with your own.
const { createSchema, pool } = require('./pool')

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS order_log (key bytea, value bytea);
  CREATE TABLE IF NOT EXISTS consumer_offsets (
    group_id text, topic text, partition integer, next_offset bigint NOT NULL,
    PRIMARY KEY (group_id, topic, partition)
  )`

// Only what goes through `client` is part of the transaction, and so happens once. Do slow work before saveOnce(),
// because pool.js ends a transaction that is idle for 10 s.
async function saveResult(client, { key, value }) {
  await client.query('INSERT INTO order_log (key, value) VALUES ($1, $2)', [key, value])
}

// pg returns a bigint as a string, which is what seek() takes.
async function loadOffsets(groupId) {
  const sql = 'SELECT topic, partition, next_offset AS offset FROM consumer_offsets WHERE group_id = $1'
  return (await pool.query(sql, [groupId])).rows
}

// Changes no row if the record is already saved. Unlike a SELECT, this waits for a transaction that is saving it.
const ADVANCE_OFFSET = `
  INSERT INTO consumer_offsets (group_id, topic, partition, next_offset) VALUES ($1, $2, $3, $4::bigint + 1)
  ON CONFLICT (group_id, topic, partition) DO UPDATE SET next_offset = excluded.next_offset
  WHERE consumer_offsets.next_offset < excluded.next_offset`

// Saves a record's result and offset in one transaction. Resolves to false if the record was saved before.
async function saveOnce(groupId, { topic, partition, message }) {
  const client = await pool.connect()
  try {
    await client.query('BEGIN')
    const { rowCount } = await client.query(ADVANCE_OFFSET, [groupId, topic, partition, message.offset])
    if (rowCount > 0) await saveResult(client, message)
    // After a failed statement, COMMIT rolls back without an error, even if saveResult() has caught the failure.
    const { command } = await client.query('COMMIT')
    if (command !== 'COMMIT') throw new Error('rolled back after a caught SQL error. Use ON CONFLICT or a SAVEPOINT')
    client.release()
    return rowCount > 0
  } catch (cause) {
    client.release(true) // Closing the connection rolls back. A ROLLBACK would wait behind a query that hangs.
    // kafkajs retries a plain Error, but not every error of a client, such as the TypeError of fetch().
    throw new Error(`The record could not be saved: ${cause.message || cause.code}`, { cause })
  }
}

module.exports = { createTables: () => createSchema(SCHEMA), loadOffsets, saveOnce, close: () => pool.end() }
