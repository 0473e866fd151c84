export {
  type AssignorFactory,
  cooperativeStickyAssignor,
  type PartitionAssigner,
  rangeAssignor,
  roundRobinAssignor,
  stickyAssignor,
} from './assignors'
export type { GroupMember, GroupProtocol, MemberAssignment } from './cluster/requests'
export { type ErrorCode, StickyAssignorError } from './errors'
export type { MemberState } from './group/membership'
export type { PartitionsCallback, PartitionsEvent } from './group/reporter'
export type { ConsumerStatus } from './health'
export type { Assigner, AssignerConfig, KafkaJSLogger } from './kafkajs/assigner-types'
export type { AssignorOptions } from './options'
export type { FieldsFirstLogger, LogFields } from './report/logger'
export { createPinoLogCreator, type PinoLike } from './report/pino-log-creator'
export type {
  ConsumerLabels,
  FinishedRebalance,
  GroupPlanReport,
  RebalanceMetrics,
  RebalanceReport,
  Role,
  UnreadableMember,
} from './report/rebalance-report'
export type { StormLimits } from './report/storm-watch'
export type { PartitionsByTopic } from './report/topics'
