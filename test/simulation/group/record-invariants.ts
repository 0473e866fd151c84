// @ts-nocheck
// Checks what a user of the consumers can observe: handled records, commits, events and log lines.
// A `key` in this file is a partition's name, such as `orders-3`.
export class RecordInvariants {
  violations = []
  /** By `topic-partition`: an array, indexed by offset, of which member finished each record and when, as `{ by, at }`. */
  handled = new Map()
  /** By `topic-partition`: the handler calls that are in progress, each as `{ member, offset, batchAt }`. */
  running = new Map()
  /** By `topic-partition`: the latest seek(). After a seek, repeated records and lower commits are no violation. */
  sought = new Map()
  /** Records handled before this time may be handled again, because a fault may have lost their commit. */
  duplicatesAllowedUntil = Number.NEGATIVE_INFINITY
  hadFault = false
  records = 0
  /** A member that does not exit after disconnect() is killed. Recovery is timed from `faultAt`, when its session ends. */
  faultAt = 0
  constructor(sim) {
    this.sim = sim
    this.clock = sim.clock
  }

  /** Records the first violation of each `kind`. If the `member` to blame runs stock kafkajs, the run does not fail for it. */
  fail(kind, text, member = null) {
    const name = member?.isStock ? `stock kafkajs: ${kind}` : kind
    if (this.violations.some(violation => violation.kind === name)) return
    this.sim.log(`VIOLATION ${name}: ${text}`)
    this.violations.push({ kind: name, text, at: this.clock.now })
  }

  /**
   * Called when a handler of `member` starts a record of a batch that began at `batchAt`. Checks that no other handler is working
   * on the partition, and that the record is no duplicate. Returns `done(succeeded)`, to be called when the record ends.
   */
  handlerStarted(member, key, offset, batchAt) {
    const { clock } = this
    const call = { member, offset, batchAt }
    // A handler must not run after disconnect(). That is only noted here; `Member.checkForLeaks` reports the violation later.
    if (member.gone) member.wasActiveAfterStop = true
    const running = this.running.get(key) ?? []
    for (const other of running)
      if (!this.mayOverlap(call) && !this.mayOverlap(other))
        this.fail(
          'handled by two at once',
          `${member.name} begins ${key}@${offset} while ${other.member.name} is at ${other.offset}`,
          // If the member that is still handling the partition runs stock kafkajs, blame that member and not the package.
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
    // Without autoCommit, the simulated eachMessage handler calls `consumer.commitOffsets()`, which kafkajs ignores after stop().
    // So a record that finished after stop() was called stays uncommitted, and the next owner may handle it again.
    const lostCommit = !by.config.autoCommit && by.config.each === 'message' && at >= by.stopAt
    return this.duplicatesAllowedUntil >= at || lostCommit || this.sought.get(key)?.at >= at
  }

  /**
   * Whether a handler call may overlap with another member's call on the same partition. That is allowed if its member could have
   * been evicted unknowingly. It is also allowed for a batch that was running at an eviction, which cannot be interrupted.
   */
  mayOverlap({ member, batchAt }) {
    return this.mayBeZombie(member) || batchAt <= member.lostAt
  }

  /** Whether `member` may have lost its partitions, because it has stopped or may have been evicted without noticing. */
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

  forget(topic) {
    for (const map of [this.handled, this.running, this.sought])
      for (const key of [...map.keys()]) if (key.startsWith(`${topic}-`)) map.delete(key)
    this.allowDuplicates()
  }

  seeks(member, key, offset) {
    // The seek may repeat any record that finishes before `at`. That time is in the future, to cover the record in progress.
    this.sought.set(key, { member, offset, at: this.clock.now + 5000 + member.config.slowMs })
  }

  committed({ key, offset, before, memberId }) {
    const member = this.sim.members.findLast(m => memberId.startsWith(`${m.instance ?? m.name}-`))
    if (before !== undefined && offset < before && !this.sought.has(key)) {
      // Stock kafkajs can go on consuming and committing a partition that it no longer owns. So if a stock member handled the
      // last record below the offset `before`, blame that member instead of the one that commits now.
      const by = this.handled.get(key)?.[before - 1]?.by
      this.fail('commit goes back', `${memberId} commits ${key}@${offset} after ${before}`, by?.isStock ? by : member)
    }
  }

  /** Checks that the coordinator has the offset once a handler's commit call, made at the time `began`, has resolved. */
  checkExplicitCommit(member, key, offset, began) {
    const { group } = this.sim
    // The consumer may legitimately skip a commit, so these cases are not checked: the offset is 0 (nothing was read), the member
    // is stopping, the partition was deleted, or the partition now belongs to another member.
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

  /** Called for each offset in a COMMIT_OFFSETS event of kafkajs. Checks that the coordinator has already stored that offset. */
  checkCommitEvent(member, key, offset) {
    const stored = this.sim.group.offsets.get(key) ?? 0
    // The stored offset may rightly be lower if the topic was deleted, which deletes its offsets, or within 5 s of a coordinator
    // failover, which can lose the latest commits.
    const mayBeLost =
      !this.sim.exists(key) || this.clock.now < (this.sim.cluster.movedAt ?? Number.NEGATIVE_INFINITY) + 5000
    if (stored < offset && !mayBeLost && !this.sought.has(key))
      this.fail('COMMIT_OFFSETS too early', `${member.name} reports ${key}@${offset}; it is ${stored}`, member)
  }

  /** Called for each END_BATCH_PROCESS event of kafkajs. Checks that the record at the event's `last` offset has been handled. */
  checkBatchEvent(member, key, last) {
    // kafkajs' own consume loop reports the whole batch in this event even if a stop or a seek has cut the batch short. So the
    // check skips stock members, members that are stopping, and partitions that have had a seek.
    if (!this.handled.get(key)?.[last] && !member.stopping && !this.sought.has(key) && !member.isStock)
      this.fail('END_BATCH_PROCESS too early', `${member.name} reports ${key}@${last}`, member)
  }

  notDescribed(member, calledAt) {
    if (member.gone) return
    if (calledAt > Math.max((this.sim.cluster.movedAt ?? 0) + 5000, member.mayBeEvictedUntil))
      this.fail('describeGroup() hangs', `${member.name} called it at ${Math.round(calledAt)}`, member)
  }

  logged(member, isError, line) {
    // A member that runs stock kafkajs or lists a third-party assigner joins with kafkajs' own code. That code logs ordinary
    // rebalances as errors, so the error lines of such a member are no violation.
    const usesStockJoin = member.isStock || member.assigners.includes('foreign')
    if (isError && !this.hadFault && !member.stopping && !usesStockJoin)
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
