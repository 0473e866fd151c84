/** Connects to the container engine that the `docker` command uses, and gets images into it. */
import { spawnSync } from 'node:child_process'
import { getContainerRuntimeClient } from 'testcontainers'
import { run } from '../cache'
import { downloadEnvironment } from '../environment.cjs'
import { root } from '../root'
import { problemWith } from '../tools'
import { say, withProgress } from '../wait'

// testcontainers normally starts a container named Ryuk that removes leftover containers. Ryuk's image cannot be pulled
// on every machine, so Ryuk is disabled, and ../watchdog.ts removes the containers instead.
process.env.TESTCONTAINERS_RYUK_DISABLED ??= 'true'

let client: ReturnType<typeof connect> | undefined

/** Returns a client of the container engine. Rejects, with a message for the user, if no engine can be used. */
export const docker = () => (client ??= connect())

async function connect() {
  // ../watchdog.ts needs the command to remove the containers.
  const problem = problemWith('docker', '1')
  if (problem) throw new Error(problem)
  // testcontainers does not read `docker context`, with which Colima and others announce their socket.
  const address = process.env.DOCKER_HOST || addressOfContext()
  if (address) process.env.DOCKER_HOST = address
  const silent = new Error(`no container engine responds${address ? ` at ${address}` : ''}`)
  const { container } = await getContainerRuntimeClient().catch(() => Promise.reject(silent))
  if (!address) return container.dockerode
  // If the engine at DOCKER_HOST does not respond, testcontainers silently connects to the default socket instead.
  const { socketPath, host } = container.dockerode.modem as { socketPath?: string; host?: string }
  const { protocol, pathname, hostname } = new URL(address)
  if (protocol === 'unix:' ? socketPath !== pathname : host !== hostname) throw silent
  if (!['', 'localhost', '127.0.0.1'].includes(hostname))
    throw new Error(`the container engine at ${address} is on another host, but the broker has to be at 127.0.0.1`)
  return container.dockerode
}

/** The address of the engine that the `docker` command uses, if the command tells it. */
export function addressOfContext(): string | undefined {
  const args = ['context', 'inspect', '--format', '{{.Endpoints.docker.Host}}']
  const { status, stdout } = spawnSync('docker', args, { encoding: 'utf8' })
  return status === 0 && stdout.includes('://') ? stdout.trim() : undefined
}

/** Returns the first of the images that the engine has or can pull. Says what it pulls, and why a pull has failed. */
export async function findImage(images: string[]): Promise<string | undefined> {
  const engine = await docker()
  for (const name of images) {
    const isPresent = () =>
      engine
        .getImage(name)
        .inspect()
        .then(Boolean, () => false)
    if (await isPresent()) return name
    // .ci/images/build.sh gives its stand-ins such names, and no registry has them.
    if (name.startsWith('localhost/')) continue
    say(`pulling ${name}`)
    const error = await withProgress(`pulling ${name}`, pull(name))
    if (await isPresent()) return name
    say(`cannot pull ${name}: ${error}`)
  }
  return undefined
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
