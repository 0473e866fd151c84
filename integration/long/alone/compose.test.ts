/** Pastes the walkthrough of examples/orders/README.md into a shell, all at once, and reads what the shell prints. */
import { expect, test } from '@jest/globals'
import { freePort } from '../../../test/support/kafka/ports'
import { codeBlocks } from '../../../test/support/pages'
import { root } from '../../../test/support/root'
import { findingOf } from '../../../test/support/tools'
import { removeOnExit, spawnWatched } from '../../../test/support/watchdog'

const compose = findingOf('Compose').location
const page = 'examples/orders/README.md'
const image = 'localhost/kafkajs-sticky-assignor-orders'

/** Runs `commands` until one fails, and returns the output of all. Throws with that output if one fails or hangs. */
async function paste(commands: string[], env: NodeJS.ProcessEnv): Promise<string> {
  const { child, exited, end } = spawnWatched('bash', ['-e'], { cwd: root, env })
  let output = ''
  for (const stream of [child.stdout!, child.stderr!]) stream.on('data', data => (output += data))
  child.stdin!.end(commands.join('\n').replaceAll('docker compose', compose!))
  const timer = setTimeout(end, 840_000, 'SIGKILL')
  const status = await exited.finally(() => clearTimeout(timer))
  if (status !== 0) throw new Error(`The shell ended with status ${status}:\n${output}`)
  return output
}

/** Returns the variables of a Compose project that is removed at the exit. */
async function newProject(name: string) {
  const project = `${name}-${process.pid}`
  removeOnExit('label', `com.docker.compose.project=${project}`)
  return {
    COMPOSE_PROJECT_NAME: project,
    KAFKA_PORT: String(await freePort()),
    PROMETHEUS_PORT: String(await freePort()),
    GRAFANA_PORT: String(await freePort()),
    // The test is about what these services do to the others, so any image that is at hand serves.
    PROMETHEUS_IMAGE: image,
    GRAFANA_IMAGE: image,
  }
}

test('the walkthrough shows the moves that it promises (needs Docker and Compose and Bash)', async () => {
  const env = await newProject('walk')
  const steps = codeBlocks(page, 'sh')
  const down = steps.pop()!
  const output = await paste(
    [
      // An image of an earlier run would be used as it is.
      `docker rmi -f ${image} >/dev/null 2>&1 || true`,
      ...steps,
      'running=$(docker compose ps -q consumer)',
      'docker compose up -d grafana',
      'test "$(docker compose ps -q consumer)" = "$running"',
      down,
      `test -z "$(docker ps -aqf label=com.docker.compose.project=${env.COMPOSE_PROJECT_NAME})"`,
    ],
    env,
  )

  const changes = [...output.matchAll(/\d consumers \((.*)\): this package moved (\d+), kafkajs' default (\d+)/g)]
  expect(changes.map(([, what, moved]) => [what!.replace(/^[0-9a-f]{12}/, 'one'), Number(moved)])).toEqual([
    ['visitor left', 3],
    ['one joined', 3],
    ['one restarted', 0],
    ['one left', 3],
    ['3 joined, 3 left', 12],
  ])
  const withStock = changes.reduce((sum, [, , , moved]) => sum + Number(moved), 0)
  expect(withStock).toBeGreaterThan(21)
  const withoutNumbers = (text: string) => text.replace(/\d+/g, 'N')
  expect(withoutNumbers(codeBlocks(page, 'text')[0]!)).toContain(withoutNumbers(changes[0]![0]))
  const [ourPause, stockPause] = /restarted.*longest pause (\d+) s and (\d+) s/.exec(output)!.slice(1).map(Number)
  expect(ourPause).toBeLessThan(stockPause!)
  expect(output).toContain('takes back 3 partitions')
  expect(output.match(/took over 4 partitions/g)).toHaveLength(3)
  expect(output).not.toMatch(/pull|error/i)
})

test('ASSIGNOR=plain shows the plain assigner, without a warning (needs Docker and Compose and Bash)', async () => {
  const steps = codeBlocks(page, 'sh')
  const env = { ...(await newProject('plain')), ASSIGNOR: 'plain' }
  const ofVisitor = 'docker exec $(docker compose ps -q moves) node -p "\'visitor: \' + process.env.ASSIGNOR"'
  const output = await paste([steps[0]!, 'docker compose logs', ofVisitor, steps.at(-1)!], env)
  for (const change of ['joined', 'left']) expect(output).toContain(`(visitor ${change}): this package moved 3,`)
  expect(output).toContain('visitor: plain')
  // Only the plain assigner's line has no duration.
  expect(output).toMatch(/"strategy":"sticky".*"msg":"visitor joined: moved 3 of 12 partitions"/)
  expect(output).not.toMatch(/options-ignored|fallback-to-kafkajs|TimeoutNegativeWarning/)
})
