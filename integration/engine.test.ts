/** How the demo and the tests use the developer's container engine. */
import { symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { run } from '../test/support/cache'
import { compile } from '../test/support/compile'
import { addressOfContext, docker } from '../test/support/kafka/engine'
import { sharedKafka } from '../test/support/shared-kafka'
import { childEnv, temporaryDirectory } from '../test/support/watchdog'

const { network } = sharedKafka
const withEngine = network ? describe : describe.skip
/** Podman's `docker` command has no contexts. */
const socketOfEngine = /^unix:\/\/(.+)/.exec(addressOfContext() ?? '')?.[1]
const withContexts = socketOfEngine ? test : test.skip

/** Runs a demo that cannot get Kafka's image, and returns what it says on stderr. */
function failedDemo(changes: NodeJS.ProcessEnv): Promise<string> {
  const env = childEnv({ STICKY_TEST_BROKER: 'container', KAFKA_IMAGE: '127.0.0.1:1/kafka:4', ...changes })
  return run(process.execPath, [compile('scripts/demo.ts')], { env })
    .catch(error => error)
    .then(({ stderr }) => stderr)
}

withEngine('the container engine (needs a container engine)', () => {
  test('publishes the broker, which has no password, only on 127.0.0.1', async () => {
    const containers = await (await docker()).listContainers({ filters: { network: [network!.name] } })
    const published = containers.flatMap(({ Ports }) => Ports ?? []).filter(({ PublicPort }) => PublicPort)
    expect(published.map(({ IP, PublicPort }) => `${IP}:${PublicPort}`)).toEqual(sharedKafka.brokers)
  })

  test('the demo says which image it pulls, and why that has failed', async () => {
    expect(await failedDemo({})).toMatch(/pulling 127.0.0.1:1\/kafka:4\n.*cannot pull \S+: .*127.0.0.1:1\/v2/s)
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
