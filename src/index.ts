export {
  type Assignor,
  type AssignorFactory,
  cooperativeStickyAssignor,
  rangeAssignor,
  roundRobinAssignor,
  stickyAssignor,
} from './assignors'
export { type ErrorCode, StickyAssignorError } from './errors'
export type { HandOverResult } from './group/hand-over'
export type { MemberState } from './group/membership'
export type { PartitionsCallback, PartitionsEvent } from './group/reporter'
export type { WarmUpCallback, WarmUpEvent } from './group/warm-up'
export type { ConsumerStatus } from './health'
export type { AssignorOptions } from './options'
export type { FieldsFirstLogger, LogFields } from './report/logger'
export type {
  ConsumerLabels,
  FinishedRebalance,
  GroupPlanReport,
  HandOverState,
  HandOverWait,
  RebalanceMetrics,
  RebalanceReport,
  Role,
  UnreadableMember,
} from './report/rebalance-report'
export type { StormLimits } from './report/storm-watch'
export type { PartitionsByTopic } from './report/topics'
