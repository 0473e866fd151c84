/** Connects to the container engine that the `docker` command uses, and gets images into it. */
import { getContainerRuntimeClient, ImageName } from 'testcontainers'
import { run } from '../cache'
import { downloadEnvironment } from '../environment.cjs'
import { root } from '../root'
import { output } from '../system'
import { say, withProgress } from '../wait'
import { type BuildStandIn, type Image, KafkaUnavailable } from './types'

// testcontainers normally starts a container named Ryuk that removes leftover containers. Ryuk's image cannot be pulled
// on every machine, so Ryuk is disabled, and ../watchdog.ts removes the containers instead.
process.env.TESTCONTAINERS_RYUK_DISABLED ??= 'true'

let client: ReturnType<typeof connect> | undefined

/** Returns a client of the container engine. Rejects with KafkaUnavailable if no engine can be used. */
export const docker = () => (client ??= connect())

/** Replaces what `docker()` has found before an attempt to start an engine. With a `failure`, it rejects with that. */
export function afterEngineStart(failure?: KafkaUnavailable): void {
  client = failure && Promise.reject(failure)
  client?.catch(() => {})
}

async function connect() {
  // testcontainers does not read `docker context`, with which Colima and others announce their socket.
  const address = process.env.DOCKER_HOST || addressOfContext()
  // The command is asked first, because ../watchdog.ts needs it to remove the containers. testcontainers would also wait
  // for ever for an engine that hangs, and would silently take the default socket in place of one that refuses.
  await withProgress('asking Docker', run('docker', ['version'], { timeout: 20_000 })).catch(({ code, stderr }) => {
    if (code === 'ENOENT') throw new KafkaUnavailable('docker is missing')
    const problem = `no container engine responds${address ? ` at ${address}` : ''}`
    if (!/permission denied/i.test(stderr)) throw new KafkaUnavailable(problem, 'start Docker')
    throw new KafkaUnavailable(`${problem} (permission denied)`, 'add your user to the group "docker"')
  })
  if (address && !/^(unix:|tcp:\/\/(localhost|127\.0\.0\.1):)/.test(address))
    throw new KafkaUnavailable(
      `the container engine at ${address} is on another host, but the broker has to be at 127.0.0.1`,
      'use an engine on this machine',
    )
  if (address) process.env.DOCKER_HOST = address
  const { container } = await getContainerRuntimeClient().catch(({ message }) => {
    throw new KafkaUnavailable(
      `testcontainers cannot use the engine of the docker command: ${message}`,
      "set DOCKER_HOST to the engine's socket",
    )
  })
  return container.dockerode
}

/** The address of the engine that the `docker` command uses, if the command tells it. */
export function addressOfContext(): string | undefined {
  const address = output('docker', ['context', 'inspect', '--format', '{{.Endpoints.docker.Host}}'])
  return address?.includes('://') ? address : undefined
}

/**
 * Returns the name of the image to use: the one that the user has named, else the official one, else the stand-in.
 * @throws KafkaUnavailable if there is no engine, or if the engine neither has nor can pull such an image.
 */
export async function findImage(image: Image, buildStandIn?: BuildStandIn): Promise<string> {
  const named = process.env[image.variable]
  // The name gets the prefix of the user's mirror, if TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX has one.
  const name = ImageName.fromString(named || image.official).string
  if ((await isPresent(name)) || (await pulls(name))) return name
  if (!named) {
    await buildStandIn?.(image)
    if (await isPresent(image.standIn)) return image.standIn
  }
  throw new KafkaUnavailable(
    `the container engine cannot pull ${name}`,
    `set ${image.variable} to an image that the engine can pull`,
  )
}

async function isPresent(name: string): Promise<boolean> {
  const image = (await docker()).getImage(name)
  return image.inspect().then(Boolean, () => false)
}

/** Pulls an image, and says why if that fails. Returns whether the engine has the image now. */
async function pulls(name: string): Promise<boolean> {
  say(`pulling ${name}`)
  const error = await withProgress(`pulling ${name}`, pull(name))
  if (await isPresent(name)) return true
  say(`cannot pull ${name}: ${error}`)
  return false
}

const pullProgram = `const { getContainerRuntimeClient, ImageName } = require('testcontainers')
  getContainerRuntimeClient()
    .then(({ image }) => image.pull(ImageName.fromString(process.argv[1])))
    .catch(({ message }) => console.log(JSON.stringify({ error: message })))`

/**
 * Lets testcontainers pull an image with the user's credentials, and returns the error to show if the image is then
 * missing. That takes a process of its own: a credential helper needs the user's variables, and testcontainers reports
 * an error during the download only in its debug log.
 */
async function pull(name: string): Promise<string> {
  const env = { ...downloadEnvironment(), DEBUG: 'testcontainers:pull' }
  const { stdout, stderr } = await run(process.execPath, ['-e', pullProgram, name], { cwd: root, env, maxBuffer: 1e9 })
  const error = /"error":("(?:[^"\\]|\\.)*")/.exec(stdout + stderr)?.[1]
  return error ? JSON.parse(error).trim() : 'the download has ended early'
}
