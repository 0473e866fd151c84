// Selects the group's protocol (the name of its assignor) from those that the members offer, as Kafka 4.x's ClassicGroup does.

const namesOf = protocols => protocols.map(p => p.name)

/** Whether one of `protocols` is supported by every member. */
export const hasCommonProtocol = (members, protocols) =>
  namesOf(protocols).some(name => members.every(m => namesOf(m.protocols).includes(name)))

/** Returns the protocol with the most votes. Each member votes for the first protocol in its list that all members support. */
export function chooseProtocol(members) {
  const common = namesOf(members[0].protocols).filter(name => hasCommonProtocol(members, [{ name }]))
  const votes = new Map()
  for (const { protocols } of members) {
    const name = namesOf(protocols).find(each => common.includes(each))
    votes.set(name, (votes.get(name) ?? 0) + 1)
  }
  return [...votes].sort(([a, votesOfA], [b, votesOfB]) => votesOfB - votesOfA || bucket(a) - bucket(b))[0][0]
}

/**
 * Kafka counts the votes in a Java HashMap, so a tie goes to the protocol that the map iterates over first: the one in the lowest
 * bucket. This function computes that bucket (0 to 15) from Java's `String.hashCode()` of the name.
 */
function bucket(name) {
  let hash = 0
  for (let i = 0; i < name.length; i++) hash = (Math.imul(31, hash) + name.charCodeAt(i)) | 0
  return (hash ^ (hash >>> 16)) & 15
}

/** Whether two protocol lists from JoinGroup requests have the same names and metadata bytes, in the same order. */
export const sameProtocols = (a, b) =>
  a.length === b.length && a.every((p, i) => p.name === b[i].name && p.metadata.equals(b[i].metadata))
