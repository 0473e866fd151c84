/** A member id without its final hyphen and 36-character UUID. That is the instance id, or else the client id. */
export const instanceOf = (memberId: string): string => memberId.slice(0, -37)

/** Whether `memberId` belongs to the static member with this `instanceId`. */
export const isOfInstance = (memberId: string, instanceId: string): boolean =>
  memberId.startsWith(`${instanceId}-`) && instanceOf(memberId) === instanceId
