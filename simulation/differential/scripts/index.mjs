import brokers from './brokers.mjs'
import commits from './commits.mjs'
import failures from './failures.mjs'
import group from './group.mjs'
import handlers from './handlers.mjs'
import listeners from './listeners.mjs'
import positions from './positions.mjs'
import speed from './speed.mjs'
import usage from './usage.mjs'

/**
 * Scripted differential tests, by name. `run(testbed)` returns an object of measurements; it is called once with stock kafkajs
 * and once with the package.
 * - `cluster`: options of the `Testbed`.
 * - `expect`: for a measurement, its value or a predicate `(ours, stock) => boolean`. All others must equal stock's.
 * - Stock must show the expected values too, unless `row` names a row of docs/differences.md, or `stockFails` marks a kafkajs bug.
 */
export const scripts = {
  ...speed,
  ...handlers,
  ...listeners,
  ...usage,
  ...positions,
  ...commits,
  ...group,
  ...failures,
  ...brokers,
}
