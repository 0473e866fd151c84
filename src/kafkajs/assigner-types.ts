import type { GroupMember, GroupProtocol, MemberAssignment } from '../cluster/requests'

// kafkajs' public interface for assigners. Declared here, because frameworks carry their own copies of kafkajs' types.

/** What kafkajs passes to an assigner factory. `cluster` is narrowed inside the package. */
export interface AssignerConfig {
  groupId: string
  cluster: unknown
  logger: KafkaJSLogger
}

/**
 * What a factory returns to kafkajs. Neither method throws while the consumer runs: an error would stop the consumer for
 * good.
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
