// @ts-nocheck
// Selects the group's protocol (the name of its assignor) from those that the members offer, as Kafka 4.x's ClassicGroup does.

const namesOf = protocols => protocols.map(p => p.name)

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

/** The bucket of `name` in a Java HashMap. Kafka counts the votes in such a map, so a tie goes to the lowest bucket. */
function bucket(name) {
  let hash = 0
  for (let i = 0; i < name.length; i++) hash = (Math.imul(31, hash) + name.charCodeAt(i)) | 0
  return (hash ^ (hash >>> 16)) & 15
}

export const sameProtocols = (a, b) =>
  a.length === b.length && a.every((p, i) => p.name === b[i].name && p.metadata.equals(b[i].metadata))
