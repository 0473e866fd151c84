// The connections to PostgreSQL. pg reads the variables PGHOST, PGPORT, PGUSER, PGPASSWORD and PGDATABASE.
const { Pool } = require('pg')

const pool = new Pool({
  // If the database hangs, a query fails within the 15 s for which a rebalance waits.
  connectionTimeoutMillis: 4000,
  query_timeout: 10_000,
  // The server gives up too, so that abandoned queries do not pile up, and a frozen process does not keep its locks.
  statement_timeout: 10_000,
  idle_in_transaction_session_timeout: 10_000,
})

// Without these listeners, a broken connection would end the process. The pool repeats the errors of idle connections.
pool.on('connect', client => client.on('error', error => console.error(`A connection has broken: ${error.message}`)))
pool.on('error', () => {})

// IF NOT EXISTS can fail if several pods start at once, so they take turns with a lock. Its number is arbitrary.
async function createSchema(sql) {
  await pool.query(`SELECT pg_advisory_xact_lock(7340219); ${sql}`).catch(cause => {
    throw new Error('Could not create the tables. Check that PostgreSQL runs, and the PG* variables', { cause })
  })
}

module.exports = { pool, createSchema }
