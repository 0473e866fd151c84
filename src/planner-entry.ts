/** Entry point `kafkajs-sticky-assignor/planner`: the planner without kafkajs. It also runs in browsers. */

export { plan } from './planner'
export type * from './planner/types'
export { type ErrorCode, StickyAssignorError } from './support/errors'
