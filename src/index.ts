export {
  type Assignor,
  type AssignorFactory,
  cooperativeStickyAssignor,
  type HandOverOptions,
  rangeAssignor,
  roundRobinAssignor,
  stickyAssignor,
} from './assignors'
export { type ErrorCode, StickyAssignorError } from './errors'
export type { HandOverResult } from './group/hand-over/hand-over'
export type { MemberState } from './group/membership'
export type { ConsumerStatus } from './health/status'
export type {
  AssignorOptions,
  PartitionsCallback,
  PartitionsEvent,
  WarmUpCallback,
  WarmUpEvent,
} from './options'
export type { PartitionsByTopic } from './partition-lists'
export type { FieldsFirstLogger, LogFields } from './report/log-lines'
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
export type { StormLimits } from './report/storm-watch'
