// The SQL of buffer.js.
const { createSchema, pool } = require('./pool')

// A bytea column takes every record. A text or jsonb column would reject some, such as those with a NUL byte.
const SCHEMA = `
  CREATE TABLE IF NOT EXISTS order_records (
    topic text, partition integer, record_offset bigint, key bytea, value bytea,
    PRIMARY KEY (topic, partition, record_offset)
  )`

// Each column is one array, because a statement can have only 65,535 parameters.
const UPSERT = `
  INSERT INTO order_records (topic, partition, record_offset, key, value)
  SELECT * FROM unnest($1::text[], $2::integer[], $3::bigint[], $4::bytea[], $5::bytea[])
  ON CONFLICT (topic, partition, record_offset) DO UPDATE SET key = excluded.key, value = excluded.value`

// PostgreSQL rejects an upsert that has a row twice. With a business key, pass only each key's newest record.
// A key is a Buffer, so convert it to a string before you use it in a Map.
async function write(records) {
  const columns = ['topic', 'partition', 'offset', 'key', 'value'].map(name => records.map(record => record[name]))
  await pool.query(UPSERT, columns)
}

module.exports = { createTables: () => createSchema(SCHEMA), write, close: () => pool.end() }
