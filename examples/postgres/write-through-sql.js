// The SQL of write-through.js. Whatever else updates a row must also give the row a new version.
const { randomUUID } = require('node:crypto')
const { createSchema, pool } = require('./pool')

// A version is random, because a counter could reach a cached version again after its row was deleted or restored.
const SCHEMA = `
  CREATE TABLE IF NOT EXISTS customer_orders (customer text PRIMARY KEY, orders jsonb NOT NULL, version uuid NOT NULL)`

// A customer without a row has the version null.
async function read(customer) {
  const { rows } = await pool.query('SELECT orders, version FROM customer_orders WHERE customer = $1', [customer])
  return rows[0] ?? { orders: [], version: null }
}

// If two pods create a row at once, one INSERT changes nothing. An upsert would bring a deleted row back from a cache.
const INSERT = `
  INSERT INTO customer_orders (customer, orders, version) VALUES ($1, $2, $3) ON CONFLICT (customer) DO NOTHING`
const UPDATE = 'UPDATE customer_orders SET orders = $2, version = $3 WHERE customer = $1 AND version = $4'

// Resolves to the written row, or to null if the row's version is no longer `oldVersion`.
async function writeIfUnchanged(customer, orders, oldVersion) {
  const version = randomUUID()
  const values = [customer, JSON.stringify(orders), version]
  const { rowCount } =
    oldVersion === null ? await pool.query(INSERT, values) : await pool.query(UPDATE, [...values, oldVersion])
  return rowCount === 1 ? { orders, version } : null
}

module.exports = { createTables: () => createSchema(SCHEMA), read, writeIfUnchanged, close: () => pool.end() }
