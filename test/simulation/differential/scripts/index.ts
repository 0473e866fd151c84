import type { Scripts } from '../script'
import brokers from './brokers'
import commits from './commits'
import failures from './failures'
import handlers from './handlers'
import lifecycle from './lifecycle'
import listeners from './listeners'
import positions from './positions'
import rebalances from './rebalances'
import scale from './scale'
import sinks from './sinks'
import speed from './speed'
import surroundings from './surroundings'
import usage from './usage'

/** The hand-written differential tests, by name. */
export const scripts: Scripts = {
  ...speed,
  ...scale,
  ...handlers,
  ...listeners,
  ...sinks,
  ...usage,
  ...positions,
  ...commits,
  ...rebalances,
  ...failures,
  ...brokers,
  ...lifecycle,
  ...surroundings,
}
