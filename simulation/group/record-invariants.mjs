// Invariants of records, commits, events and log lines, checked from outside the package. Collects all violations.
export class RecordInvariants {
  violations = []
  /** By partition and offset: the member that finished the record, and when. */
  handled = new Map()
  /** By partition: the handler calls in progress. */
  running = new Map()
  /** By partition: the last seek. */
  sought = new Map()
  /** Records handled before this time may be handled again, because a fault may have lost their commit. */
  duplicatesAllowedUntil = Number.NEGATIVE_INFINITY
  /** Whether any fault has been injected in this run. */
  hadFault = false
  records = 0
  /** If a member was killed for leaking timers or sockets: the time at which its session expires. */
  faultAt = 0
  constructor(sim) {
    this.sim = sim
    this.clock = sim.clock
  }

  /** Records the first violation of each kind. Violations by stock members get a prefix, and do not fail the run. */
  fail(kind, text, member = null) {
    const name = member?.isStock ? `stock kafkajs: ${kind}` : kind
    if (this.violations.some(violation => violation.kind === name)) return
    this.sim.log(`VIOLATION ${name}: ${text}`)
    this.violations.push({ kind: name, text, at: this.clock.now })
  }

  /** A handler starts a record, in a batch started at `batchAt`. Returns `done(succeeded)`, to be called at its end. */
  handlerStarted(member, key, offset, batchAt) {
    const { clock } = this
    const call = { member, offset, batchAt }
    // Activity after disconnect() is reported once, by `Member.checkForLeaks`.
    if (member.gone) member.wasActiveAfterStop = true
    const running = this.running.get(key) ?? []
    for (const other of running)
      if (!this.mayOverlap(call) && !this.mayOverlap(other))
        this.fail(
          'handled by two at once',
          `${member.name} begins ${key}@${offset} while ${other.member.name} is at ${other.offset}`,
          // Blame a stock member that has not released the partition.
          other.member.isStock ? other.member : member,
        )
    this.running.set(key, [...running, call])
    const byOffset = this.handled.get(key) ?? []
    this.handled.set(key, byOffset)
    const before = byOffset[offset]
    if (before && !this.mayRepeat(key, before))
      this.fail(
        'handled twice',
        `${member.name} begins ${key}@${offset}, which ${before.by.name} ended at ${Math.round(before.at)}`,
        before.by.isStock ? before.by : member,
      )
    this.sim.callbacks.handlerStarted(call, key)
    return ok => {
      this.removeRunning(key, r => r === call)
      if (!ok) return this.allowDuplicates()
      this.records++
      byOffset[offset] = { by: member, at: clock.now }
    }
  }

  mayRepeat(key, { by, at }) {
    // kafkajs ignores `consumer.commitOffsets` once stop() has been called, also from a handler that still runs.
    const lostCommit = !by.config.autoCommit && by.config.each === 'message' && at >= by.stopAt
    return this.duplicatesAllowedUntil >= at || lostCommit || this.sought.get(key)?.at >= at
  }

  /** After the membership is lost, eachBatch may finish its current batch, but may not start another. */
  mayOverlap({ member, batchAt }) {
    return this.mayBeZombie(member) || batchAt <= member.lostAt
  }

  /** Whether the member may have been evicted without knowing it, so that another can own its partitions too. */
  mayBeZombie(member) {
    return member.gone || member.mayBeEvictedUntil >= this.clock.now
  }
  allowDuplicates(ms = 5000) {
    this.duplicatesAllowedUntil = Math.max(this.duplicatesAllowedUntil, this.clock.now + ms)
  }
  killed(member) {
    for (const key of this.running.keys()) this.removeRunning(key, r => r.member === member)
  }
  removeRunning(key, matches) {
    this.running.set(key, this.running.get(key)?.filter(call => !matches(call)) ?? [])
  }

  /** Forgets the records of a topic that has been recreated. */
  forget(topic) {
    for (const map of [this.handled, this.running, this.sought])
      for (const key of [...map.keys()]) if (key.startsWith(`${topic}-`)) map.delete(key)
    this.allowDuplicates()
  }

  seeks(member, key, offset) {
    // A record in progress may finish after the seek, and is then rightly handled again.
    this.sought.set(key, { member, offset, at: this.clock.now + 5000 + member.config.slowMs })
  }

  committed({ key, offset, before, memberId }) {
    const member = this.sim.members.findLast(m => memberId.startsWith(`${m.instance ?? m.name}-`))
    if (before !== undefined && offset < before && !this.sought.has(key)) {
      // Blame a stock member that kept consuming a partition which it no longer owned.
      const by = this.handled.get(key)?.[before - 1]?.by
      this.fail('commit goes back', `${memberId} commits ${key}@${offset} after ${before}`, by?.isStock ? by : member)
    }
  }

  /** When an explicit commit resolves, the coordinator must have the offset. */
  checkExplicitCommit(member, key, offset, began) {
    const { group } = this.sim
    // A commit may be dropped after stop(), for a partition of another member, or for one that was never read.
    const isExempt = offset === 0 || member.stopping || !this.sim.exists(key) || !this.sim.owns(member, key)
    if (isExempt || this.duplicatesAllowedUntil >= began || this.sought.has(key) || group.offsets.get(key) >= offset)
      return
    const stored = group.offsets.get(key)
    this.fail(
      'commit resolved too early',
      `${member.name} is told that ${key}@${offset} is committed; it is ${stored}`,
      member,
    )
  }

  /** At COMMIT_OFFSETS the coordinator must have the offset. */
  checkCommitEvent(member, key, offset) {
    const stored = this.sim.group.offsets.get(key) ?? 0
    // A coordinator failover may lose the latest commits, and deleting a topic deletes its offsets.
    const mayBeLost =
      !this.sim.exists(key) || this.clock.now < (this.sim.cluster.movedAt ?? Number.NEGATIVE_INFINITY) + 5000
    if (stored < offset && !mayBeLost && !this.sought.has(key))
      this.fail('COMMIT_OFFSETS too early', `${member.name} reports ${key}@${offset}; it is ${stored}`, member)
  }

  /** At END_BATCH_PROCESS the last record of the event must have been handled. */
  checkBatchEvent(member, key, last) {
    // kafkajs' own loop reports the whole batch even if a stop or a seek has cut it short.
    if (!this.handled.get(key)?.[last] && !member.stopping && !this.sought.has(key) && !member.isStock)
      this.fail('END_BATCH_PROCESS too early', `${member.name} reports ${key}@${last}`, member)
  }

  notDescribed(member, calledAt) {
    if (member.gone) return
    if (calledAt > Math.max((this.sim.cluster.movedAt ?? 0) + 5000, member.mayBeEvictedUntil))
      this.fail('describeGroup() hangs', `${member.name} called it at ${Math.round(calledAt)}`, member)
  }

  logged(member, isError, line) {
    // When kafkajs runs the membership itself, it logs ordinary rebalances as errors.
    const joinsAlone = member.isStock || member.assigners.includes('foreign')
    if (isError && !this.hadFault && !member.stopping && !joinsAlone)
      this.fail('error logged without a fault', line, member)
    for (const text of member.config.neverLogged ?? [])
      if (line.includes(text)) this.fail('forbidden log line', line, member)
  }

  /** The partitions of subscribed topics that have unhandled records. `first` is the lowest unhandled offset. */
  missing() {
    const list = []
    for (const { topic, key, start, end } of this.sim.cluster.partitions) {
      if (!this.sim.readers(topic).length) continue
      const byOffset = this.handled.get(key) ?? []
      let first = start
      while (first < end && byOffset[first]) first++
      if (first < end) list.push({ key, first, end, skipped: byOffset.length > first + 1 })
    }
    return list
  }
}
