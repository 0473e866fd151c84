export {
  type Assignor,
  type AssignorFactory,
  cooperativeStickyAssignor,
  type HandOverOptions,
  rangeAssignor,
  roundRobinAssignor,
  stickyAssignor,
} from './assignors'
export type {
  AssignorOptions,
  PartitionsCallback,
  PartitionsEvent,
  WarmUpCallback,
  WarmUpEvent,
} from './options'
export type { PartitionsByTopic } from './planner/partition-lists'
export type { Weights } from './planner/types'
export type { FieldsFirstLogger, LogFields } from './report/logger'
export type {
  ConsumerLabels,
  FinishedRebalance,
  GroupPlanReport,
  HandOverState,
  HandOverWait,
  OwnerChanges,
  RebalanceMetrics,
  RebalanceReport,
  Role,
  UnreadableMember,
} from './report/rebalance-report'
export type { ConsumerStatus, HandOverResult, MemberState } from './report/status'
export type { StormLimits } from './report/storm-watch'
export { type ErrorCode, StickyAssignorError } from './support/errors'
