// Much that happens makes the consume loop look at all partitions, which could hide that an event does not.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { cleanEnvironment } from '../../support/environment.cjs'
import { root } from '../../support/root'
import { spawnWatched } from '../../support/watchdog'
import { plant } from './planted'

cleanEnvironment()

/** For each event of the script, the statement that wakes the loop. What precedes it is the first group. */
const wakes = {
  pause: /(pauseChanged\(topic, ids\) .*?)this\.wake\(state\)/s,
  pauseOfTopic: /(const id of ids \?\? )this\.paused\.get\(topic\)/,
  seek: /(class Seeks .*?)this\.run\.wake\(state\)/s,
  // The partition backs off after the former leader has refused it.
  election: /(class RunState .*?Alarm\(\(\) => )this\.wake\(\)/s,
  eviction: /(hasNews = true;\s*)this\.run\.wakeFetchers\(\)/,
}

for (const [event, pattern] of Object.entries(wakes))
  test(`a script notices if a quiet partition is not woken after: ${event}`, async () => {
    const module = plant(`wake ${event}`, root, { pattern, replacement: '$1undefined' })
    const options = ['--module', module, '--jobs=1', '--script=a quiet partition wakes at once']
    const args = ['--require=tsx/cjs', 'test/simulation/simulate.ts', '--each', ...options]
    const { child, exited } = spawnWatched(process.execPath, args, { cwd: root })
    let output = ''
    child.stdout!.on('data', data => (output += data))
    assert.equal(await exited, 1)
    assert.ok(Number(new RegExp(`'waitMs after ${event}': (\\w+)`).exec(output)?.[1]) >= 2000, output)
  })
