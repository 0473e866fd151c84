/** Runs a PostgreSQL server for one test, in a temporary folder and on a free loopback port. */
import { chownSync } from 'node:fs'
import { join } from 'node:path'
import { run } from './cache'
import { freePort } from './kafka/ports'
import { root } from './root'
import { isRoot } from './system'
import { findingOf, librariesIn, unpackedPostgres } from './tools'
import { Unrecoverable, until } from './wait'
import { spawnWatched, temporaryDirectory, type WatchedProcess } from './watchdog'

/** The server refuses to run as root, so root runs it as this user. */
const NOBODY = 65534

/** Returns the programs' folder and environment. For root, it copies them, as NOBODY may not get into `.cache/`. */
async function provide(folder: string) {
  const bin = findingOf('PostgreSQL').location!
  if (!bin.startsWith(unpackedPostgres)) return { bin, env: { LC_ALL: 'C' } }
  const programs = isRoot ? join(folder, 'programs') : unpackedPostgres
  if (isRoot) {
    await run('cp', ['-a', unpackedPostgres, programs])
    await run('chmod', ['a+rx', programs])
  }
  return { bin: bin.replace(unpackedPostgres, programs), env: { LC_ALL: 'C', ...librariesIn(programs) } }
}

export async function startPostgres() {
  const cwd = temporaryDirectory('postgres')
  const { bin, env } = await provide(cwd)
  if (isRoot) chownSync(cwd, NOBODY, NOBODY)
  const options = { cwd, env, ...(isRoot && { uid: NOBODY, gid: NOBODY }) }
  await run(`${bin}/initdb`, ['-D', 'data', '-U', 'postgres', '--auth=trust', '--encoding=UTF8', '--no-sync'], options)

  const [host, port] = ['127.0.0.1', await freePort()]
  // With mmap, a killed server leaves no files outside its folder.
  const settings = ['--unix_socket_directories=', '--fsync=off', '--jit=off', '--dynamic_shared_memory_type=mmap']
  let server: WatchedProcess
  let log = ''

  /** Opens a connection with the example's `pg`, which suite-setup.ts has installed. */
  async function connect() {
    const { Client } = require(join(root, 'examples/postgres/node_modules/pg'))
    const client = new Client({ host, port, user: 'postgres', database: 'postgres', ssl: false }).on('error', () => {})
    await client.connect()
    return client as { query<Row>(sql: string): Promise<{ rows: Row[] }>; end(): Promise<void> }
  }

  async function query<Row>(sql: string): Promise<Row[]> {
    const client = await connect()
    return (await client.query<Row>(sql).finally(() => client.end())).rows
  }

  async function start(): Promise<void> {
    server = spawnWatched(`${bin}/postgres`, ['-D', 'data', '-h', host, '-p', String(port), ...settings], options)
    server.child.stderr!.on('data', text => (log += text))
    const probe = () => {
      if (server.child.exitCode !== null) throw new Unrecoverable('The server has exited.')
      return query('SELECT 1')
    }
    await until('that PostgreSQL accepts connections', probe, { explain: () => log })
  }

  await start()
  return {
    env: { PGHOST: host, PGPORT: String(port), PGUSER: 'postgres', PGDATABASE: 'postgres', PGSSLMODE: 'disable' },
    connect,
    query,
    start,
    log: () => log,
    /** Ends the server at once, as in a crash. `start()` then recovers the committed transactions. */
    stop: () => server.end('SIGQUIT'),
  }
}
