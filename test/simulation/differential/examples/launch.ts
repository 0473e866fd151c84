// Starts an example for a script, which decides by itself what happens to it and when.
import type { KafkaMessage } from 'kafkajs'
import { rebalanceEvents } from '../../driver/events'
import { sleep } from '../helpers'
import type { Testbed } from '../testbed'
import { ExampleProcess } from './process'
import { type Call, fileSystem, remote, sqlModule } from './stand-ins'

/** What the processes of one test share. */
export interface World {
  readonly sim: Testbed
  readonly files: Map<string, string>
  readonly output: Set<string>
  /** Is awaited before each call of a file or the database. */
  before(process: string, name: string, values: unknown[]): unknown
  readonly env?: Record<string, string>
  /** Turns hand-overs on, as a Kubernetes Deployment does. */
  readonly version?: string | undefined
  /** Further stand-ins, by the name under which an example requires them. */
  readonly modules?: Record<string, unknown>
}

export const storedLines = ({ files }: World) => [...files.values()].flatMap(text => text.split('\n'))

/** Runs an example as a process, which is started again if it fails. Resolves with a function that stops it. */
export async function launch(world: World, name: string, code: string): Promise<() => Promise<unknown>> {
  const { sim, files, output, env, version } = world
  const call: Call = async (effect, key, values) => {
    await world.before(name, key, values)
    return effect()
  }
  const fs = fileSystem(files)
  function write(records: (KafkaMessage & { partition: number })[]) {
    for (const { partition, offset, value } of records) fs.appendFile('rows', `${partition} ${offset} ${value}\n`)
  }
  const modules = {
    'node:fs/promises': remote(fs, call),
    './buffer-sql': sqlModule({ write }, call),
    ...world.modules,
  }
  const contentOf = (_topic: string, partition: number, offset: number) => ({
    key: `customer-${partition}`,
    value: JSON.stringify({ order: `${partition}-${offset}` }),
  })
  const print = (line: string) => void output.add(line)
  const surroundings = { sim, env, version, contentOf, print, unrecorded: rebalanceEvents }

  let isStopping = false
  function start(): ExampleProcess {
    const started = new ExampleProcess({ ...surroundings, codeOf: () => code, modules: () => modules }, 'example')
    void started.exited.then(async exit => {
      if (exit !== 0) print(`exit ${exit}`)
      await sleep(1000)
      if (!isStopping) current = start()
    })
    return started
  }
  let current = start()
  await sim.until(() => current.hasStarted, 600_000)
  return () => {
    isStopping = true
    return current.terminate()
  }
}
