// Finds the phases of a random service in which the package is slower than stock kafkajs.

/** Yields differences as `{ kind, text, row? }`, like the checks in compare.mjs. */
export function* durations({ spec, stock, ours }) {
  // If stock has skipped or repeated records, the durations are not comparable.
  if (stock.ledger.mistakes.length > 0) return
  for (const [phase, mine] of Object.entries(ours.phases)) {
    const theirs = stock.phases[phase]
    if (mine.ms <= withNoise(spec, theirs.ms)) continue
    const text = `stock ${JSON.stringify(theirs)}, ours ${JSON.stringify(mine)}`
    // With a different assignment, one member may get two batches that stock's two members handle in parallel.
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

/** Adds the tolerance: 10%, four round trips, and three commits of up to 10 ms each. */
const withNoise = ({ cluster }, ms) => 1.1 * ms + 8 * cluster.latency + 30

function rowOf(spec, phase, stock, ours) {
  const { minBytes, maxWaitTimeInMs } = spec.consumer
  const isIdleAtMost = moreMs => ours.idleMs <= withNoise(spec, stock.idleMs + moreMs)
  // The package opens three connections of its own, each in two round trips. Looking up the log ends takes four more.
  const roundTrips = spec.consumer.fromBeginning ? 6 : 10
  if (phase === 'start')
    return ours.ms <= stock.ms + 1.1 * 2 * roundTrips * spec.cluster.latency + 5 ? 'start' : undefined
  // A handler with a fixed cost per call must not get a backlog in smaller batches.
  if (phase === 'backlog' && spec.handler === 'bulk' && ours.calls > stock.calls + 1) return undefined
  // Workers were as busy as stock's, but took the partitions in another order.
  if (isIdleAtMost(0)) return spec.handler === 'message' ? 'turns' : 'prefetch'
  // With minBytes a new record waits for the Fetch in flight. Stock and the package start it at different times, so allow all of it.
  if (minBytes && phase === 'wait' && ours.ms <= withNoise(spec, maxWaitTimeInMs + spec.handlerMs)) return 'prefetch'
  if (minBytes && (phase !== 'backlog' || spec.second) && isIdleAtMost(maxWaitTimeInMs)) return 'prefetch'
  // A seek may wait 200 ms for a Fetch on the package's second connection to the broker.
  // Stock usually waits for its long poll, but does not wait at all if the seek falls between two fetches.
  if (phase === 'rewind' && isIdleAtMost(200)) return 'seek'
  // A moving partition pauses for a round, while stock may finish before it notices the new member. Members learn of the
  // second round by their next heartbeat: after a quarter of the time since the first round, or at most a second.
  const heartbeatMs = spec.assigner ? 0 : Math.min(1000, ours.ms / 4)
  // The remaining records of a moved partition may be less than minBytes.
  const fetchMs = minBytes ? maxWaitTimeInMs : 0
  if (phase === 'backlog' && spec.second && isIdleAtMost(heartbeatMs + fetchMs + 25 + 16 * spec.cluster.latency))
    return 'rebalance'
}
