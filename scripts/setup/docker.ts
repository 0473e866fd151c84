// Gives the tests a container engine, and stand-ins for the images that the engine cannot pull.
import { readFileSync } from 'node:fs'
import { delimiter, dirname } from 'node:path'
import { engine } from '../../test/support/kafka'
import { type Image, KafkaUnavailable } from '../../test/support/kafka/types'
import { installNodeRelease, nodeImage } from '../../test/support/node-releases'
import { hasCommand, output } from '../../test/support/system'
import { say } from '../../test/support/wait'
import { removeNow } from '../../test/support/watchdog'
import { runQuietly } from '../run'
import { announce } from './apt'

/** Whether no engine responds, and the user has neither named an engine nor chosen to do without one. */
export async function lacksEngine(): Promise<boolean> {
  if (process.env.DOCKER_HOST || process.env.STICKY_TEST_BROKER === 'process') return false
  const { docker } = engine()
  return !(await docker().catch(() => false))
}

export const isDockerInstalled = () => ['dockerd', 'docker'].every(hasCommand)

/** Starts Docker for as long as this process runs, or says in one line why Docker cannot start. */
export async function startEngine(): Promise<void> {
  if (!isDockerInstalled()) return engine().afterEngineStart(new KafkaUnavailable('apt-get could not install Docker'))
  announce('start Docker, and stop it at the end')
  try {
    const said = await runQuietly('starting Docker', ['bash', '.ci/engine/start.sh'])
    // The script starts nothing if an engine responds by now, as when only the `docker` command was missing.
    if (said.includes('started')) stopAtExit(readFileSync('/var/run/docker.pid', 'utf8').trim())
    engine().afterEngineStart()
  } catch (error) {
    console.log(`Docker cannot start: ${(error as Error).message}`)
    const remedy = 'run the command where Docker can start, such as outside a container'
    engine().afterEngineStart(new KafkaUnavailable('Docker cannot start', remedy))
  }
}

function stopAtExit(pid: string): void {
  process.once('exit', () => {
    // Containers can be removed only while the engine runs.
    removeNow()
    output('sh', ['-c', `kill ${pid}; while [ -e /var/run/docker.pid ]; do sleep 0.1; done`])
  })
}

/** Builds the image's stand-in from this machine's programs, or says why that has failed. */
export async function buildStandIn({ kind, official, standIn }: Image): Promise<void> {
  say(`building ${standIn}, a stand-in for ${official}`)
  try {
    // The stand-in gets the `node` on PATH, which has to be the version that the image's name says.
    const node = kind === 'node' ? await installNodeRelease(nodeImage.release) : process.execPath
    const PATH = [dirname(node), process.env.PATH].join(delimiter)
    await runQuietly(`building ${standIn}`, ['bash', '.ci/images/build.sh', kind, standIn], { PATH })
  } catch (error) {
    say(`cannot build ${standIn}: ${(error as Error).message}`)
  }
}
