import type { GroupMember, GroupProtocol, MemberAssignment } from '../cluster/requests'

// kafkajs' public types for assigners. They are declared here and not imported, because frameworks such as NestJS have
// their own copies of kafkajs' types, and this package's assignors have to fit those too.

/** What kafkajs passes to an entry of `partitionAssigners`. `cluster` is `unknown`, to fit any kafkajs copy's types. */
export interface AssignerConfig {
  groupId: string
  cluster: unknown
  logger: KafkaJSLogger
}

/**
 * What a function in `partitionAssigners` returns to kafkajs. No subscription makes `assign()` or `protocol()` throw
 * an error with which kafkajs would stop the consumer without a restart.
 */
export interface Assigner {
  name: string
  version: number
  assign(group: { members: GroupMember[]; topics: string[] }): Promise<MemberAssignment[]>
  protocol(subscription: { topics: string[] }): GroupProtocol
}

/** The logger that kafkajs hands to an assigner factory. */
export interface KafkaJSLogger {
  info(message: string, extra?: object): void
  warn(message: string, extra?: object): void
  error(message: string, extra?: object): void
  debug(message: string, extra?: object): void
  namespace?(name: string): KafkaJSLogger
}
