/** The entry point of live.html, served by `lab --group`. It shows a real group's assignment and logs its changes. */

import { namesOf } from '../../src/planner/partition-lists'
import { counted } from '../../src/report/wording'
import type { PollResponse, Snapshot } from '../../src/tools/lab/poller'
import { type Change, changeBetween, isBetweenRounds } from '../model/changes'
import { nameOf, ownersOf, scenarioOf, topicsOf } from '../model/snapshot'
import { checkSize, encode } from '../model/url'
import { draw } from './draw'
import { hueOf, Legend, Rows, topicLabel } from './rows'

const MAX_CHANGES = 200

let latest: Snapshot | undefined
/** The latest snapshot outside a rebalance. The page draws it, because brokers return no assignments during one. */
let stable: Snapshot | undefined
/** The snapshot that the next change is measured from. */
let settled: Snapshot | undefined
/** The changes of members and assignment that the page has seen since it was opened, the newest first. */
let changes: (Change & { before: Snapshot; at: number })[] = []
const openedAt = Date.now()
let totalMoved = 0

/** Requests the group's latest snapshot from the server, redraws the page, and schedules the next request. */
async function poll(): Promise<void> {
  const { snapshot, problem, nextInMs }: Partial<PollResponse> = await fetch('live')
    .then(response => response.json())
    .catch(() => ({ problem: 'The lab’s server does not respond. This is the last known state.', nextInMs: 2000 }))
  setTimeout(poll, nextInMs)
  latest = snapshot ?? latest
  if (snapshot?.state === 'Stable' || snapshot?.state === 'Empty') {
    stable = snapshot
    if (!isBetweenRounds(snapshot)) record(snapshot)
  }
  draw(<LivePage problem={problem} />)
}

function record(snapshot: Snapshot): void {
  const before = settled ?? snapshot
  const change = changeBetween(before, snapshot)
  settled = snapshot
  if (!change) return
  totalMoved += change.moved
  changes = [{ ...change, before, at: snapshot.at }, ...changes].slice(0, MAX_CHANGES)
}

const LivePage = ({ problem }: { problem: string | null | undefined }) => (
  <>
    <header>
      <div>
        <h1>Group {latest?.groupId}</h1>
        <p class="faint">{latest && describeState(latest)}</p>
      </div>
      {stable && <LabLink snapshot={stable} />}
    </header>
    <main>
      {problem && (
        <p class="note card" role="status">
          {problem}
        </p>
      )}
      {latest?.notes.map(text => (
        <p class="note card" key={text}>
          {text}
        </p>
      ))}
      {stable && <Members snapshot={stable} />}
      <h2>
        {counted(totalMoved, 'partition')} moved since {timeOf(openedAt)}
      </h2>
      <p class="faint">The group is polled, so several quick rebalances can appear as one change, or as none.</p>
      <div role="log">
        {changes.map(change => (
          <p key={change.at}>
            <time class="faint">{timeOf(change.at)}</time> {change.text}
          </p>
        ))}
      </div>
    </main>
  </>
)

function describeState({ at, state, protocol, members, topics }: Snapshot): string {
  const partitions = Object.values(topics).reduce((sum, count) => sum + count, 0)
  const size = [counted(members.length, 'member'), counted(partitions, 'partition')]
  return listed(state, protocol, ...size, `seen at ${timeOf(at)}`)
}

const listed = (...facts: unknown[]): string => facts.filter(Boolean).join(' · ')
const timeOf = (at: number): string => new Date(at).toLocaleTimeString()

/** A link to the page that compares strategies, with a scenario in which one more consumer joins the live group. */
function LabLink({ snapshot }: { snapshot: Snapshot }) {
  const steps = [[{ do: 'join' as const, consumer: { id: 'one-more' } }]]
  const scenario = { ...scenarioOf(snapshot), steps }
  try {
    checkSize(scenario)
  } catch (error) {
    return <span class="faint">Too large for the lab: {(error as Error).message}</span>
  }
  return <a href={`lab${encode({ scenario, step: 1 })}`}>Try changes in the lab</a>
}

function Members({ snapshot }: { snapshot: Snapshot }) {
  const topics = topicsOf(snapshot)
  const rows = snapshot.members.map(member => {
    const { memberId: id, host, subscription, version, lag, handOver } = member
    const owned = new Set(namesOf(member.assigned))
    const { rackId } = subscription
    const details = listed(version && `version ${version}`, rackId && `rack ${rackId}`, host.replace(/^\//, ''))
    const name = (
      <>
        <b>{nameOf(member, snapshot)}</b> <small>{details}</small>
      </>
    )
    const count = owned.size > 0 ? counted(owned.size, 'partition') : !handOver && 'idle'
    const summary = listed(handOver?.replace('-', ' '), count, lag && owned.size > 0 && `lag ${lag.records}`)
    return { id, name, summary, owned, coming: new Set(namesOf(member.incoming)) }
  })
  const { before: earlier = snapshot, ownersBefore: before = ownersOf(snapshot) } = changes[0] ?? {}
  const names = new Map([earlier, snapshot].flatMap(each => each.members.map(one => [one.memberId, nameOf(one, each)])))
  return (
    <section class="card" aria-label="Members">
      <p class="line">
        {topics.map(({ topic }, t) => (
          <span key={topic} class="token topic" style={hueOf(t)}>
            {topicLabel(t, topics)}
          </span>
        ))}
      </p>
      <Rows board="live" topics={topics} rows={rows} before={before} nameOf={id => names.get(id) ?? id} />
      <Legend>Point at a partition to see where it came from.</Legend>
    </section>
  )
}

document.title = 'Live group'
draw(<LivePage problem="Loading the group …" />)
void poll()
