/** Installs an unbuilt copy of the project into a project elsewhere, and lets each installation assign partitions. */
import { cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, jest, test } from '@jest/globals'
import { installVariables } from '../../scripts/npm-settings.cjs'
import { run } from '../../test/support/cache'
import { downloadEnvironment } from '../../test/support/environment.cjs'
import { newestNodeAndNpm } from '../../test/support/node-releases'
import { projectFiles } from '../../test/support/project-files'
import { root } from '../../test/support/root'
import { sharedAdmin, sharedKafka } from '../../test/support/shared-kafka'
import { temporaryDirectory } from '../../test/support/watchdog'

jest.setTimeout(900_000)

const directory = temporaryDirectory('install')
const clone = join(directory, 'clone')
const topic = 'installed'

/** Two consumers join one after the other. Prints how many partitions the second one moves. */
const program = `
  const { Kafka, logLevel } = require('kafkajs')
  const { stickyAssignor } = require('kafkajs-sticky-assignor')
  const [brokers, groupId] = [process.argv[1].split(','), process.argv[2]]
  async function start() {
    const onRebalance = ({ finished }) => finished?.moved && process.stdout.write('moved ' + finished.moved, () => process.exit())
    const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING })
    const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 200, partitionAssigners: [stickyAssignor({ onRebalance })] })
    await consumer.subscribe({ topic: '${topic}' })
    await consumer.run({ eachMessage: async () => {} })
  }
  start().then(start)`

/** npm has the developer's settings, for their registry, but runs scripts as it does by default. */
function npm(args: string[], cwd: string, PATH = process.env.PATH) {
  const env = { ...downloadEnvironment(), ...installVariables, PATH, npm_config_ignore_scripts: 'false' }
  return run('npm', [...args, '--no-audit', '--no-fund', '--prefer-offline'], { cwd, env, maxBuffer: 1e9 })
}

async function expectToAssign(name: string, install: string[], PATH?: string) {
  const app = join(directory, name)
  mkdirSync(app)
  writeFileSync(join(app, 'package.json'), '{"name":"app"}')
  await npm(['install', 'kafkajs@2.2.4', ...install], app, PATH)
  const packages = readdirSync(join(app, 'node_modules')).filter(each => !each.startsWith('.'))
  expect(packages).toEqual(['kafkajs', 'kafkajs-sticky-assignor'])
  const args = ['-e', program, sharedKafka.brokers.join(), `${topic}-${name}`]
  expect((await run(process.execPath, args, { cwd: app, timeout: 120_000 })).stdout).toBe('moved 3')
}

beforeAll(async () => {
  for (const file of projectFiles()) cpSync(join(root, file), join(clone, file))
  await sharedAdmin.createTopics({ topics: [{ topic, numPartitions: 6 }] })
})

describe('from a git URL (needs Git)', () => {
  beforeAll(async () => {
    const env = { PATH: process.env.PATH, GIT_CONFIG_NOSYSTEM: '1' }
    const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.org']
    for (const args of [['init'], ['add', '.'], [...author, 'commit', '-m', 'A copy']])
      await run('git', args, { cwd: clone, env })
  })

  test('the package installs, and assigns partitions', async () => {
    await expectToAssign('git', [`git+file://${clone}`])
    // Since version 12, npm installs from git only with that flag.
    if (process.env.FULL)
      await expectToAssign('newest', ['--allow-git=root', `git+file://${clone}`], await newestNodeAndNpm())
  })
})

test('`npm ci --omit=dev` succeeds, and installs no compiler', async () => {
  await npm(['ci', '--omit=dev'], clone)
  expect(readdirSync(clone)).not.toContain('dist')
})

test('the package installs from a tarball, and assigns partitions', async () => {
  await npm(['pack', '--pack-destination', directory], clone)
  await expectToAssign('tarball', [join(directory, readdirSync(directory).find(name => name.endsWith('.tgz'))!)])
})
