import { counted } from '../../report/wording'
import { type Finding, fails, fullSize, tooFewPartitions, twoOwners, works } from './findings'
import type { CheckGroup } from './group'
import type { TimeLimit } from './time-limit'

/** A cooperative rebalance takes two rounds (KIP-429). The others allow for lost connections and a new coordinator. */
const maxRounds = 6

/** Changes the group step by step. Yields what has happened, and the fewest moves that balance the group again. */
function* steps(group: CheckGroup): Generator<{ event: string; fewest: number }> {
  // All connect at once, because authentication can take seconds. The hand-over later replaces the first one.
  const members = Array.from({ length: fullSize }, (_, i) => group.connect(i === 0 ? { version: 'old' } : {}))
  for (const member of members) {
    member.start()
    const size = group.running.length
    yield { event: `member ${size} joined`, fewest: size === 1 ? 0 : Math.floor(group.partitionCount / size) }
  }
  const leaving = members[1]!
  const fewest = leaving.held.size
  void leaving.stop()
  yield { event: 'a member left', fewest }
}

/**
 * The first trial of `check`: the group grows one by one, and then a member leaves. Each step is judged.
 *
 * @param newLimit gives the time for one step
 * @param findingOf says what it means that a step has not ended
 */
export async function scaleOutAndIn(
  group: CheckGroup,
  newLimit: () => TimeLimit,
  findingOf: (error: unknown) => Finding,
): Promise<{ sticky: Finding; cooperative: Finding }> {
  const { owners } = group
  let sticky: Finding | undefined
  let cooperative: Finding | undefined
  for (const { event, fewest } of steps(group)) {
    const before = { moves: owners.moves, rounds: group.roundCount }
    const unsettled = await group.settled(newLimit()).then(
      () => undefined,
      error => ({ ...findingOf(error), missed: 'partitions can be left without a consumer' }),
    )
    const moves = owners.moves - before.moves
    const rounds = group.roundCount - before.rounds
    sticky ??= moves > fewest ? fails(`${counted(moves, 'move')} when ${event}, where ${fewest} would do`) : unsettled
    if (rounds > maxRounds)
      cooperative ??= { ...fails(`${rounds} rounds when ${event}, where 2 would do`), missed: 'a group settles slowly' }
    cooperative = flawOfRounds(group) ?? cooperative ?? unsettled
    if (sticky && cooperative) break
  }
  const passed = (seen: string) => (group.partitionCount < fullSize ? tooFewPartitions : works(seen))
  return {
    sticky: sticky ?? passed(`${fullSize} members joined and one left, with the fewest moves (${owners.moves})`),
    cooperative: cooperative ?? passed('each partition had one owner at a time, and paused only to move'),
  }
}

function flawOfRounds({ owners, running }: CheckGroup): Finding | undefined {
  if (owners.overlaps > 0) return twoOwners
  if (running.some(({ rounds }) => rounds.some(({ protocol }) => protocol === 'eager')))
    return fails('the broker chose an eager protocol')
  return owners.interruptions > 0 ? fails('a member had to give up a partition that stayed with it') : undefined
}
