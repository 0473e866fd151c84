// Every reason for which the checks of a consumer group let pass what would otherwise be a violation. Each applies to
// one member, for as long as its cause lasts. `npm run simulate` prints how often each was used.
//
// A member is *disturbed* while a fault affects it or the cluster, and for `aftermathMs` after that: see
// test/simulation/scenarios/harness/member.ts. Only saved scenarios depend on that time: a random run has either no
// fault, or is not judged by what faults can delay (levels.ts).

export const excuses = {
  // ---- Who is to blame
  'stock member': 'the member at fault runs the loop of stock kafkajs, whose bugs are printed and fail no run',

  // ---- Records and commits: checker.ts
  'removed member':
    'a running call cannot be stopped, and a member that is fenced or forgotten cannot know that at once',
  'stock leader': 'in a rollback, a stock member that becomes the leader gives away partitions that others still hold',
  'repeat after a removal': 'a member that was killed or removed could not commit its last records',
  'stop in an outage': 'a member that stops while its coordinator is away may give its last commit up',
  'service without commits': 'the service commits on a timer, or never',
  rewind: 'after a crash or a rebalance, a member may go back to the committed offset',
  jump: 'a seek, or a reset of the committed offset, passes over records or repeats them',
  'deleted topic': 'the records and commits of a deleted topic are gone',
  'unseen truncation':
    'a member that starts at an offset which the log has lost cannot know where the new records begin',

  // ---- Callbacks and listeners: simulation/driver/callbacks.ts, simulation/scenarios/harness/listeners.ts
  'callback timeout':
    'only the records of onPartitionsAssigned wait longer than half a lease for a callback or a lost handler',
  'lost partition': 'nobody waits for a member that has lost a partition, and it is told so only by onPartitionsLost',
  'event beside a lost call': 'an event cannot wait for a handler call that began before its partition was lost',

  // ---- Membership: simulation/scenarios/harness/sessions.ts
  'removal in an outage': 'faults kept the member from the coordinator for all the time that it was waited for',
  'abandoned id': 'a member id expires if its JoinGroup response or its LeaveGroup was lost',
  'second process': 'of two processes with one instance id, the coordinator fences one, which then ends',
  'new socket': 'a disturbed member replaces its connections to the coordinator',
  'long round': 'a request that has waited half a lease for the group may be lost, and is repeated on a new connection',
  'late join': 'a disturbed member may be late for a round',

  // ---- Assignments: simulation/scenarios/harness/assignments.ts
  'no balance promised': 'range balances each topic by itself, and round robin only equal subscriptions',
  'other goals': 'racks, unequal subscriptions and hand-overs count for more than keeping a partition in place',
  'missed assignment': 'a member cannot claim what it has not received, or has received in an earlier process',
  'release under way': 'a release that has begun is finished, even if the partition is assigned back meanwhile',

  'moves with faults': 'after a kill, or a fault of a broker or a topic, the last owner of a partition may be unknown',
  'other assigner': 'nobody counts moves beside a member that runs stock kafkajs, or under a third-party assigner',
  'unknown move':
    'a member that has missed a round, or forgotten one in a restart, cannot count its moves or tell a new leader',

  // ---- Progress: simulation/scenarios/harness/progress.ts, group-invariants.ts
  turn: 'a partition may wait for one turn of each other partition of its owner, and for its callbacks',
  'change of owner': 'a partition is not read between two owners, or in an eager round',
  'pause in an outage': 'a partition may stand still while a member is disturbed',
  recovery: 'after a change, the group may rebalance for as long as it takes to remove the members that are gone',

  // ---- One member: simulation/scenarios/harness/pod.ts, restarts.ts
  'failing handler': 'a handler that keeps failing ends in a CRASH',
  'error in an outage': 'a disturbed member logs errors',
  'late answer': 'describeGroup() and handOver() of a disturbed member may return late',
  'no state file': 'a disturbed member may fail to write its state file, or to remove a dead member by one',
}

export type Excuse = keyof typeof excuses
export type ExcuseCounts = Partial<Record<Excuse, number>>
