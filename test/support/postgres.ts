/** Runs a PostgreSQL server for one test, in a temporary folder and on a free loopback port. */
import { chownSync, existsSync, readdirSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { run } from './cache'
import { freePort } from './kafka/ports'
import { root } from './root'
import { Unrecoverable, until } from './wait'
import { spawnWatched, temporaryDirectory, type WatchedProcess } from './watchdog'

const unpacked = join(root, '.cache/postgresql')
const NOBODY = 65534
const entriesOf = (folder: string) => (existsSync(folder) ? readdirSync(folder).map(name => join(folder, name)) : [])

/** The folder with `postgres` and `initdb`: in `.cache/` if `npm run verify` put them there, else the system's. */
export const findPostgres = () =>
  [unpacked, '']
    .flatMap(prefix => entriesOf(`${prefix}/usr/lib/postgresql`).map(version => `${version}/bin`))
    .concat(process.env.PATH?.split(delimiter) ?? [])
    .find(folder => existsSync(`${folder}/postgres`) && existsSync(`${folder}/initdb`))

/** Returns the programs' folder and environment. Another user may not get into `.cache/`, so it is copied. */
async function provide(folder: string) {
  const bin = findPostgres()!
  if (!bin.startsWith(unpacked)) return { bin, env: { LC_ALL: 'C' } }
  const copy = join(folder, 'programs')
  await run('cp', ['-a', unpacked, copy])
  await run('chmod', ['a+rx', copy])
  const LD_LIBRARY_PATH = [`${copy}/lib`, `${copy}/usr/lib`].flatMap(entriesOf).join(delimiter)
  return { bin: bin.replace(unpacked, copy), env: { LC_ALL: 'C', LD_LIBRARY_PATH } }
}

export async function startPostgres() {
  const cwd = temporaryDirectory('postgres')
  const { bin, env } = await provide(cwd)
  // The server refuses to run as root.
  const isRoot = process.getuid?.() === 0
  if (isRoot) chownSync(cwd, NOBODY, NOBODY)
  const options = { cwd, env, ...(isRoot && { uid: NOBODY, gid: NOBODY }) }
  await run(`${bin}/initdb`, ['-D', 'data', '-U', 'postgres', '--auth=trust', '--encoding=UTF8', '--no-sync'], options)

  const [host, port] = ['127.0.0.1', await freePort()]
  // With mmap, a killed server leaves no files outside its folder.
  const settings = ['--unix_socket_directories=', '--fsync=off', '--jit=off', '--dynamic_shared_memory_type=mmap']
  let server: WatchedProcess
  let log = ''

  /** Opens a connection with the example's `pg`, which global-setup.ts has installed. */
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
    /** Ends the server at once, as in a crash. `start()` then recovers the committed transactions. */
    stop: () => server.end('SIGQUIT'),
  }
}
