/** `npm run kafka` can be run again: it leaves no process, directory, container or network behind, however it exits. */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect, test } from '@jest/globals'
import { compile } from '../../test/support/compile'
import { isFree } from '../../test/support/kafka/ports'
import { type Program, startProgram } from '../../test/support/program'
import { Unrecoverable, until } from '../../test/support/wait'

const serve = compile('scripts/kafka.ts')

const linesOf = (command: string, ...args: string[]): string[] =>
  spawnSync(command, args, { encoding: 'utf8' }).stdout.match(/\S.*/g) ?? []

/** The running processes, without zombies (state Z). It uses only options that BusyBox's `ps` has too. */
const processes = () =>
  linesOf('ps', '-A', ...['pid', 'ppid', 'stat', 'args'].flatMap(column => ['-o', `${column}=`])).flatMap(line => {
    const [pid, parent, state, ...args] = line.split(/ +/)
    return state?.startsWith('Z') ? [] : { pid, parent, commandLine: args.join(' ') }
  })

async function startServing(STICKY_TEST_BROKER: string) {
  const program = startProgram(serve, { STICKY_TEST_BROKER })
  const [, BROKERS, STORE] = await until('that Kafka starts', () => {
    if (program.child.exitCode !== null) throw new Unrecoverable(program.output.join('\n'))
    return /export BROKERS=(\S+) STORE=(\S+)/.exec(program.output.join('\n')) ?? undefined
  })
  return { ...program, env: { BROKERS: BROKERS!, STORE: STORE! } }
}

test.each([
  ['process', 'SIGINT', 'Java'],
  ['process', 'SIGKILL', 'Java'],
  ['container', 'SIGKILL', 'Docker'],
])('nothing is left of a %s Kafka after %s (needs %s)', async (kind, signal) => {
  const { child, end, env } = await startServing(kind!)
  const children = processes().filter(({ parent }) => parent === String(child.pid))
  // `npm run kafka` starts at least three children: two producers and the clean-up process of test/support/watchdog.ts.
  expect(children.length).toBeGreaterThanOrEqual(3)
  const directories = children.flatMap(({ commandLine }) => commandLine.match(`${tmpdir()}/kafka-\\w+`) ?? [])
  const filter = ['-q', '--filter', `label=kafkajs-sticky-assignor.owner=${child.pid}`]
  const inEngine = () => [...linesOf('docker', 'ps', '-a', ...filter), ...linesOf('docker', 'network', 'ls', ...filter)]
  const resources = () => (kind === 'process' ? directories.filter(existsSync) : inEngine())
  expect(resources()).toHaveLength(kind === 'process' ? 1 : 2)

  await end(signal as NodeJS.Signals)
  const isChildLeft = () => processes().some(({ pid }) => children.some(each => each.pid === pid))
  await until('that everything is removed', () => !isChildLeft() && resources().length === 0)
  await until('that the store is removed', () => !existsSync(env.STORE))
})

test('a second Kafka says that port 9092 is in use, and cache.js counts its orders anew (needs Java)', async () => {
  const programs: Program[] = []
  async function serveAndCount() {
    const kafka = await startServing('process')
    const cache = startProgram('cache.js', { ...kafka.env, PORT: '0' })
    programs.push(cache, kafka)
    await until('that an order is counted', () => cache.output.some(line => line.includes('orders up to')))
    expect(cache.output.join('\n')).not.toContain('already counted')
    return kafka.output.join('\n')
  }
  try {
    const expected = (await isFree(9092)) ? 'BROKERS=127.0.0.1:9092 ' : 'Port 9092 is in use'
    expect(await serveAndCount()).toContain(expected)
    expect(await serveAndCount()).toContain('Port 9092 is in use')
  } finally {
    await Promise.all(programs.map(program => program.end('SIGKILL')))
  }
})
