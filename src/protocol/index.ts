export { type Assignment, decodeAssignment, encodeAssignment } from './assignment'
export { canonicalPartitions, isWritable } from './canonical'
export { claimsOf, type MemberClaims } from './claims'
export {
  type AssignmentExtension,
  extendUserData,
  noAssignmentExtension,
  type SubscriptionExtension,
  type Timeouts,
  timeoutsIn,
} from './extension'
export type { LoadReport, PartitionLoad } from './load-report'
export { NameTable } from './names'
export { cooperativeName, stockName } from './protocol-names'
export { decodeSubscription, encodeSubscription, type SubscriptionFields } from './subscription'
export { describeProblem, type PartitionList, type Problem, type Subscription } from './types'
export { encodeCooperativeUserData, encodeStickyUserData } from './user-data'
