/** Which files of the build a service runs, as installed and from a bundle. No consumer connects. */
import { execFileSync } from 'node:child_process'
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { type BuildOptions, build, type Plugin } from 'esbuild'
import { root } from '../support/root'
import { temporaryDirectory } from '../support/watchdog'

const dist = join(root, 'dist')
const directory = temporaryDirectory('loading')
symlinkSync(join(root, 'node_modules'), join(directory, 'node_modules'))

/** Creates a consumer with the assignor that its argument names, and prints its loop and the files that have run. */
const service = join(directory, 'service.cjs')
writeFileSync(
  service,
  `globalThis.ran = []
  const { Kafka } = require('kafkajs')
  const assignor = require(${JSON.stringify(dist)})[process.argv[2]]()
  new Kafka({ brokers: ['127.0.0.1:1'] }).consumer({ groupId: 'group', partitionAssigners: [assignor] })
  console.log(JSON.stringify({ loop: assignor.status().loop, files: [...ran, ...Object.keys(require.cache)] }))`,
)

/** A bundle has no module cache, so each file of the package notes that it runs. */
const noteFiles: Plugin = {
  name: 'note files',
  setup: ({ onLoad }) =>
    onLoad({ filter: /\.js$/ }, ({ path }) =>
      path.startsWith(dist) ? { contents: `${readFileSync(path, 'utf8')}\nran.push(${JSON.stringify(path)})` } : null,
    ),
}

async function bundle(options: BuildOptions): Promise<string> {
  const outfile = join(directory, 'bundle.cjs')
  const common = { bundle: true, platform: 'node', logLevel: 'error' } as const
  await build({ ...common, entryPoints: [service], outfile, plugins: [noteFiles], ...options })
  return outfile
}

function start(program: string, factory: string) {
  const { loop, files } = JSON.parse(execFileSync(process.execPath, [program, factory], { encoding: 'utf8' }))
  const folders = (files as string[]).flatMap(file => (file.startsWith(dist) ? relative(dist, file).split('/')[0] : []))
  return { loop, folders }
}

describe.each([
  ['as installed', async () => service],
  ['in a bundle that leaves kafkajs outside', () => bundle({ external: ['kafkajs'] })],
  ['in a minified bundle with kafkajs', () => bundle({ minify: true })],
])('%s', (_, program) => {
  test("stickyAssignor() runs none of the loop's files", async () => {
    const { loop, folders } = start(await program(), 'stickyAssignor')
    expect([loop, folders.includes('plain'), folders.includes('loop')]).toEqual(['kafkajs', true, false])
  })

  test("cooperativeStickyAssignor() gets the package's loop", async () => {
    const { loop, folders } = start(await program(), 'cooperativeStickyAssignor')
    expect([loop, folders.includes('loop')]).toEqual(['package', true])
  })
})
