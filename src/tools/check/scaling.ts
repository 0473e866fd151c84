import { counted } from '../../report/wording'
import { conclusive, type Finding, fails, fullSize, tooFewPartitions, tooLate, twoOwners, works } from './findings'
import type { CheckGroup } from './group'
import type { Latency } from './latency'
import type { TimeLimit } from './time-limit'

/**
 * The most rebalances that one step may take. A cooperative move needs two (KIP-429). The other four allow for lost
 * connections and a new coordinator.
 */
const maxRounds = 6

/** Changes the group step by step. Yields what has happened, and the fewest moves that balance the group again. */
function* steps(group: CheckGroup): Generator<{ event: string; fewest: number }> {
  // All members connect in parallel, because authentication can take seconds. The first member has a version, because
  // the hand-over check replaces it later.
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

interface StepTools {
  /** Creates the time limit for one step. */
  newLimit(): TimeLimit
  /** Turns the error of a step that did not finish into a finding. */
  findingOf(error: unknown): Finding
  readonly latency: Pick<Latency, 'excuse'>
  showProgress(step: string): void
}

/**
 * The first feature check: members join one by one, and then one member leaves. After each step, the function checks
 * the number of moves and how the group rebalanced.
 */
export async function scaleOutAndIn(
  group: CheckGroup,
  { newLimit, findingOf, latency, showProgress }: StepTools,
): Promise<{ sticky: Finding; cooperative: Finding }> {
  const { owners } = group
  let sticky: Finding | undefined
  let cooperative: Finding | undefined
  let step = 0
  const count = () => ({ moves: owners.moves, rounds: group.roundCount, interruptions: owners.interruptions })
  let before = count()
  for (const { event, fewest } of steps(group)) {
    showProgress(`rebalances, step ${++step} of ${fullSize + 1}`)
    const limit = newLimit()
    const unsettled = await group.settled(limit).then(
      () => undefined,
      error => ({ ...findingOf(error), missed: 'partitions can be left without a consumer' }),
    )
    const moves = owners.moves - before.moves
    const ofMoves =
      moves > fewest ? fails(`${counted(moves, 'move')} when ${event}, where ${fewest} would do`) : unsettled
    const ofRounds = flawOfRounds(group, before, event) ?? unsettled
    before = count()
    if (ofMoves && sticky?.verdict !== 'fails') sticky = await latency.excuse(ofMoves, limit)
    if (ofRounds && (cooperative?.verdict !== 'fails' || ofRounds === twoOwners))
      cooperative = await latency.excuse(ofRounds, limit)
    if (sticky && cooperative) break
  }
  const passed = (seen: string) => (group.partitionCount < fullSize ? tooFewPartitions : works(seen))
  return {
    sticky: sticky ?? passed(`${fullSize} members joined and one left, with the fewest moves (${owners.moves})`),
    cooperative: cooperative ?? passed('each partition had one owner at a time, and paused only to move'),
  }
}

function flawOfRounds(
  { owners, running, roundCount }: CheckGroup,
  before: { rounds: number; interruptions: number },
  event: string,
): Finding | undefined {
  if (owners.overlaps > 0) return twoOwners
  if (running.some(({ rounds }) => rounds.some(({ protocol }) => protocol === 'eager')))
    return conclusive('the broker chose an eager protocol')
  if (owners.interruptions > before.interruptions)
    return fails('a member had to give up a partition that stayed with it')
  const rounds = roundCount - before.rounds
  if (rounds <= maxRounds) return undefined
  return { ...tooLate(`${rounds} rounds when ${event}, where 2 would do`), missed: 'a group settles slowly' }
}
