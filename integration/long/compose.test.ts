/** Runs the commands of the compose walkthrough in examples/README.md. */
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { adminOf, stableOwners } from '../../test/support/broker-view'
import { run } from '../../test/support/cache'
import { freePort } from '../../test/support/kafka/ports'
import { parseRecord } from '../../test/support/program'
import { root } from '../../test/support/root'
import { until } from '../../test/support/wait'
import { removeOnExit } from '../../test/support/watchdog'

const isInstalled = (command: string) => spawnSync('sh', ['-c', `${command} version`]).status === 0
const compose = ['docker compose', 'docker-compose'].find(isInstalled)
const testWithCompose = compose && process.env.KAFKA_BROKER === 'container' ? test : test.skip

const readme = readFileSync(join(root, 'examples/README.md'), 'utf8')
const commands = [...readme.matchAll(/```sh\n([\s\S]*?)```/g)].flatMap(([, block]) => block!.trim().split('\n'))

testWithCompose('scale to 4, kill one, and read the moves in the logs (needs an engine with compose)', async () => {
  const [up3, log3, up4, log4, kill, logAfterKill, down, ...more] = commands
  expect([down, more]).toEqual(['docker compose down -v', []])
  const env = { ...process.env, COMPOSE_PROJECT_NAME: `walk-${process.pid}`, KAFKA_PORT: String(await freePort()) }
  removeOnExit('label', `com.docker.compose.project=${env.COMPOSE_PROJECT_NAME}`)
  const admin = adminOf({ brokers: [`127.0.0.1:${env.KAFKA_PORT}`] })

  async function shell(command: string): Promise<string> {
    const line = command.replaceAll('docker compose', compose!)
    return (await run('bash', ['-c', line], { cwd: root, env, maxBuffer: 2 ** 26 })).stdout
  }

  async function lastRebalance(logCommand: string, members: number) {
    await stableOwners(admin, 'orders-service', members, ['orders'])
    return until(`a rebalance of ${members} members in the log`, async () => {
      const record = parseRecord((await shell(logCommand)).trim().split('\n').at(-1)!)
      return record?.members === members && record
    })
  }

  try {
    // An image of an earlier run would be used as it is.
    await shell('docker rmi -f localhost/kafkajs-sticky-assignor-orders || true')
    await shell(up3!)
    await admin.connect()
    expect(await lastRebalance(log3!, 3)).toMatchObject({ strategy: 'cooperative-sticky', partitions: 12 })

    // A second `docker compose up` must not recreate the consumer containers, which would cause needless rebalances.
    const running = await shell('docker compose ps -q consumer')
    await shell('docker compose up -d --scale consumer=3')
    expect(await shell('docker compose ps -q consumer')).toBe(running)

    await shell(up4!)
    expect(await lastRebalance(log4!, 4)).toMatchObject({ moved: 3, kept: 9, minimumMoves: 3 })
    await shell(kill!)
    expect(await lastRebalance(logAfterKill!, 3)).toMatchObject({ moved: 3, kept: 9, minimumMoves: 3 })
  } finally {
    await admin.disconnect()
    await shell(down!)
  }
})
