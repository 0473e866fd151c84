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
 * What a function in `partitionAssigners` returns to kafkajs. `assign()` and `protocol()` never throw while the
 * consumer runs, because kafkajs would then stop the consumer without a restart.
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
