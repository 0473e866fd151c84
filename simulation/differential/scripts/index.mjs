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
 * The hand-written differential tests ("scripts"), by name. A script is an object with these fields:
 * - `run(testbed)` returns an object of measurements. It is called twice: once with stock kafkajs, and once with the package.
 * - `cluster` holds options for the `Testbed` (testbed.mjs), such as the numbers of brokers and partitions.
 * - `expect` gives, for a measurement, either the expected value or a predicate `(ours, stock) => boolean`. A measurement that is
 *   not listed must be equal in both runs.
 * - Stock kafkajs must produce the expected values too, unless `row` names the row of docs/differences.md that documents the
 *   difference, or `stockFails: true` marks a bug of kafkajs.
 * - `assigner` names the package's factory to use. The default is 'cooperativeStickyAssignor'.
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
