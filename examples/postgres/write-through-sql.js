// The SQL of write-through.js. A row's version is its system column xmin, the id of the transaction that wrote the row.
// PostgreSQL itself changes xmin, so the cache also notices old pods, other services and a manual UPDATE.
const { createSchema, pool } = require('./pool')

const SCHEMA = 'CREATE TABLE IF NOT EXISTS customer_orders (customer text PRIMARY KEY, orders jsonb NOT NULL)'

// A customer without a row has the version null.
async function read(customer) {
  const sql = 'SELECT orders, xmin AS version FROM customer_orders WHERE customer = $1'
  const { rows } = await pool.query(sql, [customer])
  return rows[0] ?? { orders: [], version: null }
}

// If two pods create a row at once, one INSERT changes nothing. An upsert would bring a deleted row back from a cache.
const INSERT = `
  INSERT INTO customer_orders (customer, orders) VALUES ($1, $2) ON CONFLICT (customer) DO NOTHING RETURNING xmin`
const UPDATE = 'UPDATE customer_orders SET orders = $2 WHERE customer = $1 AND xmin = $3 RETURNING xmin'

// Resolves to the written row, or to null if the row's version is no longer `oldVersion`.
async function writeIfUnchanged(customer, orders, oldVersion) {
  const values = [customer, JSON.stringify(orders)]
  const { rows } =
    oldVersion === null ? await pool.query(INSERT, values) : await pool.query(UPDATE, [...values, oldVersion])
  return rows.length === 1 ? { orders, version: rows[0].xmin } : null
}

module.exports = { createTables: () => createSchema(SCHEMA), read, writeIfUnchanged, close: () => pool.end() }
