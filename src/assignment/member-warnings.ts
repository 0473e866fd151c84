import type { UnreadableMember } from '../report/rebalance-report'
import type { Reporter } from '../report/reporter'

/** On the leader, warns of members that a plan cannot serve as usual. */
export class MemberWarnings {
  /** The members whose subscription was malformed in the previous plan, so that a lasting problem is logged once. */
  private unreadable = new Set<string>()
  /** The console consumers of the previous plan, so that each is logged once. */
  private tools: ReadonlySet<string> = new Set()

  constructor(private readonly reporter: Pick<Reporter, 'warn'>) {}

  ofTools(tools: ReadonlySet<string>): void {
    for (const memberId of tools)
      if (!this.tools.has(memberId))
        this.reporter.warn(
          'console-consumer',
          { memberId },
          `Member ${memberId} is kafka-console-consumer. It gets no partitions, because it would commit records that the service has not handled. Run the tool with another --group, or with none`,
        )
    this.tools = tools
  }

  ofUnreadable(unreadable: readonly UnreadableMember[]): void {
    for (const { memberId, reason, topicsKnown } of unreadable.filter(each => !this.unreadable.has(each.memberId)))
      this.reporter.warn(
        'member-unreadable',
        { memberId, reason },
        topicsKnown
          ? `Member ${memberId} sent a partly malformed subscription (${reason}); that part is ignored`
          : `Member ${memberId} sent a malformed subscription (${reason}); it gets no partitions`,
      )
    this.unreadable = new Set(unreadable.map(({ memberId }) => memberId))
  }
}
