/** How the demo and the tests use the developer's container engine. */
import { randomUUID } from 'node:crypto'
import { symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { run } from '../../test/support/cache'
import { compile } from '../../test/support/compile'
import { brokenBrokers } from '../../test/support/kafka/broken-brokers'
import { addressOfContext, docker } from '../../test/support/kafka/engine'
import { preload, startProgram } from '../../test/support/program'
import { sharedKafka } from '../../test/support/shared-kafka'
import { until } from '../../test/support/wait'
import { childEnv, removeOnExit, temporaryDirectory } from '../../test/support/watchdog'

const { network } = sharedKafka
/** Podman's `docker` command has no contexts. */
const socketOfEngine = /^unix:\/\/(.+)/.exec(addressOfContext() ?? '')?.[1]
const withContexts = socketOfEngine ? test : test.skip

/** Returns the name of an image that runs this Node program in place of a broker. */
async function imageOf(broker: string): Promise<string> {
  const image = `localhost/kafka:broken-${randomUUID()}`
  removeOnExit('image', image)
  const settings = { Image: process.env.NODE_IMAGE, Cmd: ['node', '-e', `const port = 9092\n${broker}`] }
  const container = await (await docker()).createContainer(settings)
  await run('docker', ['commit', container.id, image]).finally(() => container.remove({ v: true }))
  return image
}

/** Runs a demo that by default cannot get Kafka's image, and returns what it says on stderr. */
function failedDemo(changes: NodeJS.ProcessEnv): Promise<string> {
  const env = childEnv({ STICKY_TEST_BROKER: 'container', KAFKA_IMAGE: '127.0.0.1:1/kafka:4', ...changes })
  return run(process.execPath, [compile('scripts/demo/main.ts')], { env })
    .catch(error => error)
    .then(({ stderr }) => stderr)
}

/** Runs a demo that has a working image, but first loads this module. */
function failedDemoAfter(module: string): Promise<string> {
  const NODE_OPTIONS = preload(module)
  return failedDemo({ KAFKA_IMAGE: network!.image, NODE_OPTIONS })
}

describe('the container engine (needs Docker)', () => {
  test('publishes the broker, which has no password, only on 127.0.0.1', async () => {
    const containers = await (await docker()).listContainers({ filters: { network: [network!.name] } })
    const published = containers.flatMap(({ Ports }) => Ports ?? []).filter(({ PublicPort }) => PublicPort)
    expect(published.map(({ IP, PublicPort }) => `${IP}:${PublicPort}`)).toEqual(sharedKafka.brokers)
  })

  test('the demo says which image it pulls, and why that has failed', async () => {
    expect(await failedDemo({})).toMatch(/pulling 127.0.0.1:1\/kafka:4\n.*cannot pull \S+: .*127.0.0.1:1\/v2/s)
  })

  test("counts as missing if its broker is on another loopback, as in a dev container with the host's socket", async () => {
    // Connections to published ports go to a port at which nobody listens. Those to the engine's socket still work.
    const elsewhere = `import net from 'node:net'
      const { connect } = net
      net.connect = (to, ...rest) => connect(typeof to === 'number' ? 1 : to, ...rest)`
    expect(await failedDemoAfter(elsewhere)).toMatch(
      /^STICKY_TEST_BROKER=container, but this process cannot reach the broker's container at \S+\n$/m,
    )
  })

  test('counts as missing if the connection to it breaks before there is a container', async () => {
    const breaking = `import { subscribe } from 'node:diagnostics_channel'
      subscribe('http.client.request.start', ({ request }) => {
        if (request.path.includes('/networks/create')) request.destroy()
      })`
    expect(await failedDemoAfter(breaking)).toMatch(
      /^STICKY_TEST_BROKER=container, but the engine cannot create a network: socket hang up\n$/m,
    )
  })

  test('counts as missing if it ends the log of a container that still runs', async () => {
    const withoutFollow = `import http from 'node:http'
      const { request } = http
      http.request = (to, ...rest) => request({ ...to, path: to.path.replace('follow=true', 'follow=false') }, ...rest)`
    expect(await failedDemoAfter(withoutFollow)).toMatch(
      /^STICKY_TEST_BROKER=container, but the container's log has ended, although the container still runs\n$/m,
    )
  })

  test('gives way to Java if its broker dies at the start, and shows the log (needs Java)', async () => {
    const env = { STICKY_TEST_BROKER: '', KAFKA_IMAGE: await imageOf(brokenBrokers.exitsAtOnce) }
    const { child, output, end } = startProgram([compile('scripts/demo/main.ts'), '--no-system-setup'], env)
    // The demo prints its table's header once it has written records to the broker.
    const hasBegun = () => output.some(line => line.includes('Each consumer is a process'))
    await until('that the demo begins or ends', () => hasBegun() || child.exitCode !== null)
    await end('SIGKILL')
    expect(output.join('\n')).toMatch(
      /The broker is broken\..*Kafka in processes of this machine: the broker has exited with status 1.*Each consumer/s,
    )
  })

  test.each([
    ['exitsAtRequest', 'the broker has exited with status 1'],
    ['staysSilent', 'the broker has started, but does not answer at \\S+'],
  ] as const)('STICKY_TEST_BROKER=container fails with the log of a broker that %s', async (broker, reason) => {
    expect(await failedDemo({ KAFKA_IMAGE: await imageOf(brokenBrokers[broker]) })).toMatch(
      new RegExp(`The broker is broken\\..*\nSTICKY_TEST_BROKER=container, but ${reason}\n$`, 's'),
    )
  })

  test('does not give way if its broker fails after the first answer', async () => {
    const KAFKA_IMAGE = await imageOf(brokenBrokers.exitsAfterAnswer)
    expect(await failedDemo({ STICKY_TEST_BROKER: '', KAFKA_IMAGE })).toMatch(
      /Error: .*the broker has exited with status 1.*The broker is broken\./s,
    )
  })

  withContexts('is the one of `docker context`', async () => {
    const DOCKER_CONFIG = temporaryDirectory('docker')
    const socket = join(DOCKER_CONFIG, 'docker.sock')
    const changes = { DOCKER_CONFIG, DOCKER_HOST: undefined, DOCKER_CONTEXT: undefined }
    const options = { env: childEnv(changes) }
    await run('docker', ['context', 'create', 'colima', '--docker', `host=unix://${socket}`], options)
    await run('docker', ['context', 'use', 'colima'], options)
    expect(await failedDemo(changes)).toContain(`no container engine responds at unix://${socket}`)
    symlinkSync(socketOfEngine!, socket)
    expect(await failedDemo(changes)).toContain('the container engine cannot pull')
  })
})
