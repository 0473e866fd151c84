// A script's check has to be able to fail. These tests give the testbed and the judge checks that could not.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { cleanEnvironment } from '../../support/environment.cjs'
import type { Modules } from '../driver/simulation'
import { asStock, atLeast, atMost, below, type Expected } from './helpers'
import { judge } from './script'
import { Testbed } from './testbed'

cleanEnvironment()

/** These tests start no service, which alone needs the modules. */
const testbed = () => new Testbed({}, { seed: 1, assigner: 'stock', modules: {} as Modules })

function measuring(value: number, expected: Expected) {
  const sim = testbed()
  sim.check('figure', value, expected)
  return sim
}
const findings = (stock: Testbed, ours = stock) => [...judge('script', stock, ours)].map(({ text }) => text).join()

test('until() resolves to the time that it has waited, and rejects at its limit', async () => {
  const sim = testbed()
  const ms = await sim.run(sim.until(() => sim.now >= 500, 1000))
  assert.ok(ms >= 500 && ms < 1000)
  await assert.rejects(sim.run(sim.until(() => false, 1000)), /has not come true within 1000 ms/)
})

test('timeUntil() resolves to Infinity at its limit', async () => {
  const sim = testbed()
  assert.equal(await sim.run(sim.timeUntil(() => false, 1000)), Number.POSITIVE_INFINITY)
})

const comparisons: Record<string, Expected> = { 'atMost()': atMost(1), 'atLeast()': atLeast(1), asStock }
for (const [name, expected] of Object.entries(comparisons))
  test(`${name} is refused in a script without stock, and only there`, () => {
    assert.match(findings(measuring(5, expected)), /cannot compare with stock/)
    assert.equal(findings(measuring(5, expected), measuring(5, expected)), '')
  })

test('the maximum of no measurements is not below a limit', () => {
  assert.match(findings(measuring(Math.max(), below(10))), /nothing was measured/)
  assert.equal(findings(measuring(Math.max(5), below(10))), '')
})
