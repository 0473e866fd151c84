interface Wait {
  readonly name: string
  readonly until: 'sent' | 'accepted'
  readonly end: () => void
}

/** The partitions that wait for their commits. All waits end when a commit has failed or is overdue. */
export class CommitWaits {
  private waits: Wait[] = []

  constructor(
    private readonly queue: { stall: unknown; hasUnsent(name: string): boolean; latest(name: string): unknown },
  ) {}

  /**
   * Calls `end` once the partition's commits are sent, or accepted. It does not wait for retries: the coordinator refuses
   * commits during a rebalance, and consumption goes on meanwhile, as far as `CommitLimits` allow.
   */
  add({ name }: { name: string }, until: Wait['until'], end: () => void): void {
    const wait = { name, until, end }
    if (this.isOver(wait)) end()
    else this.waits.push(wait)
  }

  /** Called when commits have been sent, accepted or refused, or have become overdue. */
  update(): void {
    const { waits } = this
    if (waits.length === 0) return
    this.waits = []
    for (const wait of waits)
      if (this.isOver(wait)) wait.end()
      else this.waits.push(wait)
  }

  private isOver({ name, until }: Wait): boolean {
    const { queue } = this
    return queue.stall !== null || !(until === 'sent' ? queue.hasUnsent(name) : queue.latest(name))
  }
}
