/** The entry point of live.html, which `lab --group` serves. The page shows a real group's assignment and logs its changes. */

import type { PartitionsByTopic } from '../../src/report/topics'
import type { PollResponse, Snapshot } from '../../src/tools/lab/poller'
import { enumerate, partitionsOf } from '../model/scenario'
import { type Change, changeBetween, ownersOf, scenarioOf, topicsOf } from '../model/snapshot'
import { checkSize, encode } from '../model/url'
import { draw } from './draw'
import { type Chip, hueOf, Rows, topicLabel } from './rows'

const MAX_CHANGES = 200

let latest: Snapshot | undefined
/** The latest snapshot outside a rebalance. The page draws this one, because brokers return no assignments during a rebalance. */
let stable: Snapshot | undefined
/** The changes of members and assignment that the page has seen since it was opened, the newest first. */
let changes: Change[] = []

/** Requests the group's latest snapshot from the server, redraws the page, and schedules the next request. */
async function poll(): Promise<void> {
  const { snapshot, problem, nextInMs }: Partial<PollResponse> = await fetch('live')
    .then(response => response.json())
    .catch(() => ({ problem: 'The lab’s server does not respond. This is the last known state.', nextInMs: 2000 }))
  setTimeout(poll, nextInMs)
  latest = snapshot ?? latest
  if (snapshot?.state === 'Stable' || snapshot?.state === 'Empty') {
    const change = stable && changeBetween(stable, snapshot)
    if (change) changes = [change, ...changes].slice(0, MAX_CHANGES)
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
            <time class="faint">{timeOf(change.at)}</time> {describeChange(change)}
          </p>
        ))}
      </div>
    </main>
  </>
)

function describeState({ at, state, protocol, members, topics }: Snapshot): string {
  const partitions = Object.values(topics).reduce((sum, count) => sum + count, 0)
  const generation = Math.max(-1, ...members.map(({ claimed }) => claimed.generation ?? -1))
  return [
    state,
    protocol,
    `${members.length} members`,
    `${partitions} partitions`,
    ...(generation >= 0 ? [`joined with claims of generation ${generation}`] : []),
    `seen at ${timeOf(at)}`,
  ]
    .filter(Boolean)
    .join(' · ')
}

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
  const all = partitionsOf(topics).map((each): Chip => {
    if (!changes[0]?.moved.has(each.name)) return { ...each, status: 'kept', description: 'stays' }
    const from = changes[0].moved.get(each.name)
    return { ...each, status: 'moved', description: from ? `moved from ${from}` : 'newly assigned' }
  })
  const rows = snapshot.members.map(
    ({ memberId: id, clientId, host, subscription, lag, version, handOver, ...member }) => {
      const those = (byTopic: PartitionsByTopic) =>
        all.filter(({ topic, partition }) => Object.hasOwn(byTopic, topic) && byTopic[topic]!.includes(partition))
      const own = those(member.assigned)
      const coming = those(member.incoming).map(
        (chip): Chip => ({ ...chip, status: 'coming', description: 'is on its way' }),
      )
      const suffix = id.startsWith(clientId) ? id.slice(clientId.length) : ` ${id}`
      const name = (
        <>
          <b>{clientId}</b>
          {suffix} {host.replace(/^\//, '')} {subscription.rackId} {version}
        </>
      )
      const facts = [handOver?.replace('-', ' '), own.length || (!handOver && 'idle'), lag && `lag ${lag.records}`]
      return { id, name, chips: [...own, ...coming], summary: facts.filter(Boolean).join(' · ') }
    },
  )
  const owners = ownersOf(snapshot)
  return (
    <section class="card" aria-label="Members">
      <p class="line">
        {topics.map(({ topic }, t) => (
          <span key={topic} class="token topic" style={hueOf(t)}>
            {topicLabel(t, topics)}
          </span>
        ))}
      </p>
      <Rows board="live" topics={topics} rows={rows} unassigned={all.filter(({ name }) => !owners.has(name))} />
    </section>
  )
}

function describeChange({ joined, left, kept, moved, transferred, dropped }: Change): string {
  const membership = [
    ...(joined.length > 0 ? [`${enumerate(joined)} joined`] : []),
    ...(left.length > 0 ? [`${enumerate(left)} left`] : []),
  ]
  const counts = [
    `${moved.size} moved (${transferred} from a member that is still there)`,
    `${kept} stayed`,
    ...(dropped > 0 ? [`${dropped} unassigned`] : []),
  ]
  return `${[...membership, counts.join(', ')].join('; ')}.`
}

draw(<LivePage problem="Loading the group …" />)
void poll()
