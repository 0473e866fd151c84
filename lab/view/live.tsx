/** The entry point of live.html, served by `lab --group`. It shows a real group's assignment and logs its changes. */

import { namesOf } from '../../src/report/topics'
import type { PollResponse, Snapshot } from '../../src/tools/lab/poller'
import { describeChange, ownersOf, scenarioOf, topicsOf } from '../model/snapshot'
import { checkSize, encode } from '../model/url'
import { draw } from './draw'
import { hueOf, Rows, topicLabel } from './rows'

const MAX_CHANGES = 200

let latest: Snapshot | undefined
/** The latest snapshot outside a rebalance. The page draws it, because brokers return no assignments during one. */
let stable: Snapshot | undefined
/** The changes of members and assignment that the page has seen since it was opened, the newest first. */
let changes: { before: Snapshot; at: number; text: string }[] = []

/** Requests the group's latest snapshot from the server, redraws the page, and schedules the next request. */
async function poll(): Promise<void> {
  const { snapshot, problem, nextInMs }: Partial<PollResponse> = await fetch('live')
    .then(response => response.json())
    .catch(() => ({ problem: 'The lab’s server does not respond. This is the last known state.', nextInMs: 2000 }))
  setTimeout(poll, nextInMs)
  latest = snapshot ?? latest
  if (snapshot?.state === 'Stable' || snapshot?.state === 'Empty') {
    const text = stable && describeChange(stable, snapshot)
    if (stable && text) changes = [{ before: stable, at: snapshot.at, text }, ...changes].slice(0, MAX_CHANGES)
    stable = snapshot
  }
  draw(<LivePage problem={problem} />)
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
      <h2>Changes</h2>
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
  const generation = Math.max(-1, ...members.map(({ claimed }) => claimed.generation ?? -1))
  const claims = generation >= 0 && `joined with claims of generation ${generation}`
  const size = [`${members.length} members`, `${partitions} partitions`]
  return listed(state, protocol, ...size, claims, `seen at ${timeOf(at)}`)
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
  const rows = snapshot.members.map(({ memberId: id, clientId, host, subscription, lag, handOver, ...member }) => {
    const owned = new Set(namesOf(member.assigned))
    const suffix = id.startsWith(clientId) ? id.slice(clientId.length) : ` ${id}`
    const details = [suffix, host.replace(/^\//, ''), subscription.rackId, member.version].join(' ')
    const name = [<b key="client">{clientId}</b>, details]
    const count = owned.size || (!handOver && 'idle')
    const summary = listed(handOver?.replace('-', ' '), count, lag && `lag ${lag.records}`)
    return { id, name, summary, owned, coming: new Set(namesOf(member.incoming)) }
  })
  return (
    <section class="card" aria-label="Members">
      <p class="line">
        {topics.map(({ topic }, t) => (
          <span key={topic} class="token topic" style={hueOf(t)}>
            {topicLabel(t, topics)}
          </span>
        ))}
      </p>
      <Rows board="live" topics={topics} rows={rows} before={ownersOf(changes[0]?.before ?? snapshot)} />
    </section>
  )
}

document.title = 'Live group'
draw(<LivePage problem="Loading the group …" />)
void poll()
