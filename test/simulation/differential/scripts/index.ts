// @ts-nocheck
import brokers from './brokers'
import commits from './commits'
import failures from './failures'
import group from './group'
import handlers from './handlers'
import listeners from './listeners'
import positions from './positions'
import speed from './speed'
import usage from './usage'

/**
 * The hand-written differential tests ("scripts"), by name. A script is an object with these fields:
 * - `run(testbed)` returns an object of measurements. It is called twice: once with stock kafkajs, and once with the package.
 * - `cluster` holds options for the `Testbed` (testbed.ts), such as the numbers of brokers and partitions.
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
