/** Entry point `kafkajs-sticky-assignor/planner`: the planner without kafkajs. It also runs in browsers. */
export { type ErrorCode, StickyAssignorError } from './errors'
export { plan } from './planner'
export type * from './planner/types'
