/** The entry point of live.html, served by `lab --group`. It shows a real group's assignment and logs its changes. */

import { namesOf } from '../../src/planner/partition-lists'
import { counted, rounded } from '../../src/report/wording'
import { sumOf } from '../../src/support/lists'
import type { PollResponse, Snapshot } from '../../src/tools/lab/poller'
import type { Change } from '../model/changes'
import { deserialize, type History, observe, serialize } from '../model/history'
import { loadsOf } from '../model/loads'
import { nameOf, ownersOf, scenarioOf, topicsOf } from '../model/snapshot'
import { checkSize, encode } from '../model/url'
import { draw } from './draw'
import { hueOf, Legend, Rows, topicLabel } from './rows'

const silence = 'the lab’s server does not respond'
/** A server that hangs gives no error. After this time, the page says so, and goes on waiting. */
const PATIENCE_MS = 15_000

let seen: History | undefined
/** Why the last poll has failed. */
let problem: string | null | undefined
/** The tab keeps `seen` in its storage, so that the log outlasts a reload, and a visit to another page. */
const storageKey = 'live-history'
let runId = ''

/** A browser may forbid storage, and a very large group does not fit. The log then starts anew. */
function withStorage<Result>(use: (storage: Storage) => Result): Result | undefined {
  try {
    return use(sessionStorage)
  } catch {
    return undefined
  }
}

function restore(snapshot: Snapshot): History | undefined {
  const stored = withStorage(storage => storage.getItem(storageKey))
  return stored?.startsWith(runId) ? deserialize(stored.slice(runId.length), snapshot) : undefined
}

addEventListener('pagehide', () => withStorage(storage => seen && storage.setItem(storageKey, runId + serialize(seen))))

/** Requests the group's latest snapshot from the server, redraws the page, and schedules the next request. */
async function poll(): Promise<void> {
  const patience = setTimeout(() => show(problem ?? silence), PATIENCE_MS)
  const response: Partial<PollResponse> = await fetch('live')
    .then(response => response.json())
    .catch(() => ({ problem: silence, nextInMs: 2000 }))
  clearTimeout(patience)
  setTimeout(poll, response.nextInMs)
  if (response.snapshot) {
    if (runId !== response.runId) seen = undefined
    runId = response.runId!
    seen = observe(seen ?? restore(response.snapshot), response.snapshot)
  }
  show(response.problem)
}

function show(newProblem: typeof problem): void {
  problem = newProblem
  draw(seen ? <LivePage {...seen} /> : <Status>{problem ?? 'Loading the group …'}</Status>)
}

const Status = ({ children }: { children: string }) => (
  <p class="note card" role="status">
    {children}
  </p>
)

function LivePage({ since, latest, stable, change, log, moved }: History) {
  const lastKnown = `This is the last known picture, from ${timeOf((stable ?? latest).at)}.`
  const isOld = Boolean(problem) || stable !== latest
  return (
    <>
      <header>
        <div>
          <h1>Group {latest.groupId}</h1>
          <p class="faint">{describeState(latest)}</p>
        </div>
        {stable && <LabLink snapshot={stable} />}
      </header>
      <main class={isOld ? 'outdated' : undefined}>
        {problem && <Status>{`${lastKnown} The group cannot be read: ${problem}.`}</Status>}
        {latest.notes.map(text => (
          <p class="note card" key={text}>
            {text}
          </p>
        ))}
        {stable && isOld && !problem && <p class="faint">{lastKnown}</p>}
        {stable && <Members snapshot={stable} change={change} />}
        <h2>
          {counted(moved, 'partition')} moved since {timeOf(since)}
        </h2>
        <p class="faint">The group is polled, so several quick rebalances can appear as one change, or as none.</p>
        <div role="log">
          {log.map(({ at, text }, i) => (
            <p key={log[i + 1]?.at ?? 0}>
              <time class="faint">{timeOf(at)}</time> {text}
            </p>
          ))}
        </div>
      </main>
    </>
  )
}

function describeState({ at, state, protocol, weights, isMeasured, members, topics, lag }: Snapshot): string {
  const partitions = sumOf(Object.values(topics))
  const size = [counted(members.length, 'member'), counted(partitions, 'partition')]
  return listed(
    state,
    protocol,
    weights ? `with ${isMeasured ? 'measured ' : ''}weights` : isMeasured && 'measures its load, no weights so far',
    ...size,
    partitions > 0 && describeLag(lag, partitions),
    `seen at ${timeOf(at)}`,
  )
}

/** A partition without a committed offset has no known lag, so it must not pass for one that is caught up. */
function describeLag(lag: Snapshot['lag'], partitions: number): string {
  if (!lag) return 'lag unknown'
  const { records, partitionsWithoutCommit: without } = lag
  if (without === 0) return `lag ${records}`
  const uncommitted = `${counted(without, 'partition')} without a committed offset`
  return without < partitions ? `lag ${records}, and ${uncommitted}` : `lag unknown: ${uncommitted}`
}

const listed = (...facts: unknown[]): string => facts.filter(Boolean).join(' · ')
const timeOf = (at: number): string => new Date(at).toLocaleTimeString()

/** A link to the page that compares strategies, with a scenario in which one more consumer joins the live group. */
function LabLink({ snapshot }: { snapshot: Snapshot }) {
  if (snapshot.weights === 'unknown') return <span class="faint">The lab cannot read this group’s weights</span>
  const steps = [[{ do: 'join' as const, consumer: { id: 'one-more' } }]]
  const scenario = { ...scenarioOf(snapshot), steps }
  try {
    checkSize(scenario)
  } catch (error) {
    return <span class="faint">Too large for the lab: {(error as Error).message}</span>
  }
  return <a href={`lab${encode({ scenario, step: 1 })}`}>Try changes in the lab</a>
}

function Members({ snapshot, change }: { snapshot: Snapshot; change: Change | undefined }) {
  const topics = topicsOf(snapshot)
  const { weights } = snapshot
  const owners = ownersOf(snapshot)
  const names = new Map(snapshot.members.map(member => [member.memberId, nameOf(member, snapshot)]))
  const loads = weights && weights !== 'unknown' ? loadsOf(weights, topics, [...names.keys()], owners) : undefined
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
    const summary = listed(handOver?.replace('-', ' '), count, owned.size > 0 && describeLag(lag, owned.size))
    return { id, name, summary, remark: loads?.whySingle(id), owned, coming: new Set(namesOf(member.incoming)) }
  })
  const before = new Map([...owners, ...(change?.movedFrom ?? [])])
  const reasons = change?.reasons ?? new Map()
  return (
    <section class="live card" aria-label="Members">
      <p class="line">
        {topics.map(({ topic }, t) => (
          <span key={topic} class="token topic" style={hueOf(t)}>
            {topicLabel(t, topics)}
          </span>
        ))}
      </p>
      {loads && (
        <p class="faint">
          A member’s load is the sum of its partitions’ weights.
          {/* The members' own sum would lack the partitions that are between two owners. */}
          {snapshot.verdict?.weight && ` The mean is ${rounded(snapshot.verdict.weight.mean)}.`}
          {snapshot.isMeasured &&
            ' The group measures the weights by handler time, and updates them only in a rebalance.'}
        </p>
      )}
      {snapshot.behind.length > 0 && (
        <p class="faint">
          Furthest behind: {snapshot.behind.map(each => `${each.topic}-${each.partition} (${each.records})`).join(', ')}
        </p>
      )}
      <Rows
        board="live"
        topics={topics}
        rows={rows}
        before={before}
        reasons={reasons}
        loads={loads}
        nameOf={id => names.get(id) ?? id}
      />
      <Legend>Select a partition to see why it moved.</Legend>
    </section>
  )
}

document.title = 'Live group'
show(null)
void poll()
