export { decodeAssignment, encodeAssignment } from './assignment'
export { canonicalPartitions } from './canonical'
export { claimsOf, type MemberClaims } from './claims'
export {
  type AssignmentExtension,
  extendUserData,
  noAssignmentExtension,
  type SubscriptionExtension,
} from './extension'
export { NameTable } from './names'
export { decodeSubscription, encodeSubscription, type SubscriptionFields } from './subscription'
export { type Assignment, describeProblem, type PartitionList, type Problem, type Subscription } from './types'
export {
  decodeCooperativeUserData,
  decodeStickyUserData,
  encodeCooperativeUserData,
  encodeStickyUserData,
} from './user-data'
