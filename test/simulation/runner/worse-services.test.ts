import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { test } from 'node:test'
import { cleanEnvironment } from '../../support/environment.cjs'
import { root } from '../../support/root'
import { worseThanRelease, worseThanStock } from '../differential/allowed'
import { type Admitted, admits, haveOneCause, type Worse } from '../differential/services/causes'
import { choices, draw, drawnOf, specOf } from '../differential/services/choices'
import { type Figure, type Figures, kindOf } from '../differential/services/scales'
import { plant } from './planted'
import { seeds } from './tasks'

cleanEnvironment()

const simulate = (options: string) =>
  spawnSync(`"${process.execPath}" --require=tsx/cjs test/simulation/simulate.ts --jobs 1 ${options}`, {
    cwd: root,
    shell: true,
    encoding: 'utf8',
  })

test('every value of every choice is drawn, and a drawn service needs no further correction', () => {
  const services = seeds(1, 3000).map(seed => draw(seed))
  for (const drawn of services) assert.deepEqual(drawnOf(specOf(drawn)), drawn)
  for (const [name, values] of Object.entries(choices))
    assert.deepEqual(new Set(services.map(drawn => Reflect.get(specOf(drawn), name))), new Set<unknown>(values), name)
})

test('a build that stops slowly is reported once, with a shrunk service and a command that shows it again', () => {
  const slow = plant('a slow stop', root, {
    pattern: /await this\.run\.handlersReturned\(\);/,
    replacement: '$& await new Promise(done => setTimeout(done, 4000));',
  })
  const found = simulate(`--module "${slow}" --against . --seed 4 --runs 2`)
  assert.equal(found.status, 1)
  assert.match(found.stdout, /^FAILED 2 services compared with \.: 1 cause/m)
  const [, command] = /^WORSE 1: stopMs.*\n {2}npm run simulate -- (.* --service '\{\}')$/m.exec(found.stdout)!
  assert.match(simulate(command!).stdout, /^WORSE 1: stopMs/)
})

test('slow retries are reported, although an admitted cause applies to the service', () => {
  const slow = plant('slow retries', root, {
    pattern: /if \(streak\.isPostponed\)\s+(streak\.dueAt = )/,
    replacement: '$1 5000 + ',
  })
  const service = `--against stock --service '{"fails":"rarely","backlog":300,"backlogIn":"one partition"}'`
  assert.match(simulate(`--module "${slow}" ${service}`).stdout, /^WORSE 1: drainMs/m)
  assert.equal(simulate(service).status, 0)
})

test('a cause admits only its own figures of its own services, and only up to their ceilings', () => {
  const cause: Admitted = { name: 'a cause', needs: { seeksBack: 'any' }, ceilings: { drainMs: [2, 100] } }
  const isAdmitted = (figure: Figure, service: Worse['service'], ours: number) =>
    admits(cause, figure, service, { [figure]: ours } as Figures, { [figure]: 1000 } as Figures)
  assert.equal(isAdmitted('drainMs', { seeksBack: true }, 2100), true)
  assert.equal(isAdmitted('drainMs', { seeksBack: true }, 2101), false)
  assert.equal(isAdmitted('stopMs', { seeksBack: true }, 1500), false)
  assert.equal(isAdmitted('drainMs', { pods: 2 }, 1500), false)
})

test('each admitted figure has a ceiling, and none is a loss, a stall or a crash', () => {
  for (const { name, ceilings } of [...worseThanStock, ...worseThanRelease])
    for (const [figure, ceiling] of Object.entries(ceilings)) {
      assert.ok(ceiling.every(Number.isFinite), name)
      assert.match(kindOf(figure as Figure), /^(repeats|wait|cost)$/, name)
    }
})

test('a build is not worse than itself', () => {
  const { status, stdout } = simulate('--against . --seed 4 --runs 4')
  assert.match(stdout, /^ok +4 services compared with \.: 0 causes/m)
  assert.equal(status, 0)
})

test('a service with an unknown choice or value is refused', () => {
  assert.match(simulate(`--service '{"pod":3}'`).stderr, /no choice "pod", but .*pods/)
  assert.match(simulate(`--service '{"event":"flood"}'`).stderr, /"event" cannot be "flood", but .*"join"/)
})

test('findings have one cause if they need the same choices, or share a rare one and a kind of figure', () => {
  const worse = (figure: Worse['figure'], service: Worse['service']) => ({ figure, service, text: '' })
  const first = worse('drainMs', { minBytes: 1024, concurrency: 3, event: 'throttle' })
  const others = [
    worse('meanWaitMs', { fails: 'rarely', secondEvent: 'brief throttle' }),
    worse('events', { minBytes: 20_000, concurrency: 16, event: 'throttle', pods: 3 }),
    worse('lost', { event: 'throttle' }),
    worse('drainMs', { autoCommitThreshold: 5, concurrency: 3 }),
  ]
  assert.deepEqual(
    others.map(other => haveOneCause(first, other)),
    [true, true, false, false],
  )
})
