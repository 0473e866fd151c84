// @ts-nocheck
// Compares how long each phase of a generated service (see phases.ts) takes with stock kafkajs and with the package.

/**
 * Yields `{ kind, text, row? }` for each phase in which the package (`ours`) is slower than stock kafkajs. `row` names the row
 * of docs/differences.md that explains the delay. Without a `row`, the test fails.
 */
export function* durations({ spec, stock, ours }) {
  // If stock kafkajs has skipped or repeated records, the two runs did different amounts of work, so durations are not compared.
  if (stock.ledger.mistakes.length > 0) return
  for (const [phase, mine] of Object.entries(ours.phases)) {
    const theirs = stock.phases[phase]
    if (mine.ms <= withNoise(spec, theirs.ms)) continue
    const text = `stock ${JSON.stringify(theirs)}, ours ${JSON.stringify(mine)}`
    // If the package assigns the partitions differently, one member may have to handle two batches in sequence that two stock
    // members handle in parallel. So in that case the package may be slower by one handler call.
    const hasOtherAssignment = phase === 'traffic' && assignmentsOf(ours) !== assignmentsOf(stock)
    const isOneCallMore = hasOtherAssignment && mine.ms <= withNoise(spec, theirs.ms + spec.handlerMs)
    yield {
      kind: `slower: ${phase}`,
      text,
      row: rowOf(spec, phase, theirs, mine) ?? (isOneCallMore ? 'assignment' : undefined),
    }
  }
}

const assignmentsOf = ({ services }) => JSON.stringify(services.map(({ assigned }) => assigned))

/**
 * The longest duration that still counts as equal to `ms`. It allows 10% more, four network round trips (`latency` is one-way),
 * and 30 ms for three commits, each of which the simulated broker delays by up to 10 ms.
 */
const withNoise = ({ cluster }, ms) => 1.1 * ms + 8 * cluster.latency + 30

/**
 * The package took longer than stock kafkajs in `phase`. Returns the name of the row of docs/differences.md that explains the delay,
 * or undefined if none does, which fails the test. `idleMs` is the time in which records waited although a worker was free.
 */
function rowOf(spec, phase, stock, ours) {
  const { minBytes, maxWaitTimeInMs } = spec.consumer
  const isIdleAtMost = moreMs => ours.idleMs <= withNoise(spec, stock.idleMs + moreMs)
  // The package needs six more round trips to start than stock: it opens three connections of its own, at two round trips each.
  // With `fromBeginning: false` it needs another four, to look up the partitions' end offsets.
  const roundTrips = spec.consumer.fromBeginning ? 6 : 10
  if (phase === 'start')
    return ours.ms <= stock.ms + 1.1 * 2 * roundTrips * spec.cluster.latency + 5 ? 'start' : undefined
  // A 'bulk' handler takes the same time for a batch of any size, so smaller batches slow it down. If the package needed more
  // calls for the backlog than stock (one more is tolerated), no documented difference excuses the delay.
  if (phase === 'backlog' && spec.handler === 'bulk' && ours.calls > stock.calls + 1) return undefined
  // The package left its workers idle no longer than stock did, so the delay only comes from taking the partitions in another
  // order. That is documented: as 'turns' for eachMessage, and as 'prefetch' for eachBatch.
  if (isIdleAtMost(0)) return spec.handler === 'message' ? 'turns' : 'prefetch'
  // With minBytes, the broker holds a Fetch for up to maxWaitTimeInMs. A new record may arrive early in that time in one run, and
  // late in the other. So the package may be slower by a whole maxWaitTimeInMs.
  if (minBytes && phase === 'wait' && ours.ms <= withNoise(spec, maxWaitTimeInMs + spec.handlerMs)) return 'prefetch'
  if (minBytes && (phase !== 'backlog' || spec.second) && isIdleAtMost(maxWaitTimeInMs)) return 'prefetch'
  // After a seek (the 'rewind' phase) the package may wait up to 200 ms for a pending Fetch to return before it fetches the new
  // offset. Stock usually waits longer, but not at all if the seek falls between two fetches. So 200 ms more are tolerated.
  if (phase === 'rewind' && isIdleAtMost(200)) return 'seek'
  // With the cooperative assignor (no `spec.assigner`), a moving partition is paused until a second round. Members learn of that
  // round from a heartbeat. The heartbeat interval is a quarter of the time since the first round, and at most one second.
  const heartbeatMs = spec.assigner ? 0 : Math.min(1000, ours.ms / 4)
  // A moved partition may have less than minBytes of records left. Its new owner's Fetch then waits for the whole maxWaitTimeInMs.
  const fetchMs = minBytes ? maxWaitTimeInMs : 0
  if (phase === 'backlog' && spec.second && isIdleAtMost(heartbeatMs + fetchMs + 25 + 16 * spec.cluster.latency))
    return 'rebalance'
}
