// Judges a random service record by record: the package's run by itself, and beside the run with stock kafkajs.
import { isDeepStrictEqual as same } from 'node:util'
import { rules, type Violation } from '../../../support/checker'
import { partitionKey, recordKey } from '../../../support/history'
import type { Event, Payloads } from '../../driver/events'
import type { Service } from '../../driver/service'
import * as allowed from '../allowed'
import { sum } from '../helpers'
import type { Finding } from '../script'
import { type Drawn, draw, has, hasOnly, readsFromBeginning, type Spec } from './choices'
import type { Played } from './play'
import { gracePeriodMs, type Pod } from './pod'

type Observed = Played & { violations: Violation[] }
type Runs = allowed.Measured<Observed>

/** Whether each record is committed before its handler returns, so that no hand-over may repeat one. */
const commitsInHandler = ({ defers, commits }: Spec) =>
  defers === 'no' && !['timer', 'store', 'never'].includes(commits)

/** Whether the service's records, commits and events do not depend on timing, so that they must be as with stock. */
export function isExact(spec: Spec): boolean {
  const { pods, secondEvent, defers, commits, pauses, fails, onError, failsAfterMs } = spec
  const isCalm = pods === 1 && secondEvent === 'none' && hasOnly(spec, 'join', 'deploy', 'replay') && !spec.handsOver
  const hasTimer = defers !== 'no' || commits === 'timer' || pauses === 'now and then' || pauses === 'until due'
  const mayCrash = fails === 'outage' || fails === 'one partition' || failsAfterMs > 1000
  const movesUncommitted = has(spec, 'join', 'deploy') && (!commitsInHandler(spec) || spec.seeksBack)
  const listenerActs = !['no', 'logs', 'awaits'].includes(spec.listens)
  return isCalm && isChecked(spec) && !listenerActs && !hasTimer && !mayCrash && !movesUncommitted && onError !== 'seek'
}

/** Three of four seeds give an exact service. A long backlog would show nothing more about single records. */
export function drawWatched(seed: number): Drawn {
  const drawn = draw(seed, spec => seed % 4 === 0 || isExact(spec))
  return drawn.backlog ? { ...drawn, backlog: drawn.backlog > 30 ? 300 : 30 } : drawn
}

/** The checker expects records in order, and kafkajs' own loop breaks its rules. */
const isChecked = ({ handler, assigner }: Spec) => handler !== 'pool' && assigner !== 'plain'

function violationsOf({ sim, world, spins, isCutShort }: Played): Violation[] {
  const { spec } = world
  const hasCaughtUp = !spins && !isCutShort
  const history = sim.recorder.history(() => hasCaughtUp, spec.readUncommitted)
  // As with any Kafka consumer, each owner starts at the log's end until the service has made its first commit.
  const startsAnew = !readsFromBeginning(spec) && spec.commits !== 'auto' && sim.group.generation > 1
  const isUnknowable = ({ rule, partition }: Violation) =>
    ['lost', 'skipped', 'repeatedAfterCommit'].includes(rule)
      ? startsAnew && !(world.firstCommits.get(partition)! >= 0)
      : // The recorder takes a batch's next record for begun as soon as the last one is resolved.
        rule === 'twoOwners' && spec.handler !== 'eachMessage' && has(spec, 'freeze', 'cut')
  const violations = sim.recorder.check({ ...history, mayLeaveUncommitted: () => !commitsInHandler(spec) })
  // The checker asks only that each record is handled once. After a seek back, the service waits for more than that.
  for (const [partition, records] of isExact(spec) && hasCaughtUp ? world.records : []) {
    const offset = records.findIndex(record => record?.isDue && record.doneAt === undefined)
    const detail = `${partition}@${offset} is not done`
    if (offset >= 0) violations.push({ rule: 'lost', at: sim.now, partition, members: [], detail })
  }
  return violations.filter(each => !isUnknowable(each))
}

/** The package may break no rule of the checker or the callbacks, and every stop has to end. */
export function* judgeAlone(ours: Played): Iterable<Finding> {
  const { spec } = ours.world
  if (spec.assigner === 'plain') return
  if (isChecked(spec)) for (const { rule, detail } of violationsOf(ours)) yield { kind: rules[rule], text: detail }
  yield* ours.findings
  yield* batchEvents(ours)
  const hangs = ({ stoppedAt = Infinity, endedAt = Infinity }: Pod) => endedAt - stoppedAt >= gracePeriodMs
  if (isExact(spec) && !ours.spins && ours.pods.some(hangs))
    yield { kind: 'stop hangs', text: 'disconnect() has not resolved' }
}

export function compare({ spec, stock, ours }: allowed.Measured<Played>): Finding[] {
  const runs = { spec, stock: { ...stock, violations: violationsOf(stock) }, ours: { ...ours, violations: [] } }
  const checks = [records, contents]
  // Stock adds up unrelated errors, and so crashes where the package does not.
  const hasEnded = (run: Played) => run.atStop && !run.spins && run.world.unfinished === 0
  if (hasEnded(stock) && hasEnded(ours) && stock.sim.crashes === 0)
    checks.push(batchCount, commits, lifecycle, payloads, logLines)
  return checks.flatMap(check => [...check(runs)])
}

const both = (what: string, stock: unknown, ours: unknown) =>
  `${what}: stock ${JSON.stringify(stock)}, ours ${JSON.stringify(ours)}`

/** Reports a difference, which is allowed if one of `allowances` applies and its ceiling holds. */
function differs<Difference extends allowed.Measured<Record<string, number>>>(
  kind: string,
  what: string,
  difference: Difference,
  allowances: allowed.Allowance<Difference>[],
): Finding {
  const allowance = allowances.find(({ when, ceiling }) => {
    if (!when(difference)) return false
    const limits = new Map<string, number | undefined>(Object.entries(ceiling(difference)))
    return Object.entries<number>(difference.ours).every(([figure, value]) => value <= (limits.get(figure) ?? value))
  })
  return { kind, text: both(what, difference.stock, difference.ours), allowedAs: allowance?.name }
}

/** The records that a run has skipped or repeated. If stock has any, the two runs have not done the same work. */
const mistakes = ({ violations }: Observed) =>
  violations.filter(({ rule }) => rule !== 'commitWentBack' && rule !== 'foreignCommit')

/** A mistake of stock kafkajs must be known, or the simulation is wrong. */
function* records({ spec, stock }: Runs): Iterable<Finding> {
  const [first] = mistakes(stock)
  if (!first) return
  const { start } = stock.sim.cluster.partitions.find(({ key }) => key === first.partition)!
  const committed = stock.world.firstCommits.get(first.partition)!
  const isRepeat = first.rule.startsWith('repeated') || first.rule === 'twoOwners'
  let allowedAs: string | undefined
  if (mistakes(stock).some(({ rule, partition }) => rule === 'aborted' && partition === first.partition))
    allowedAs = 'stock handles aborted records'
  else if (!isRepeat && ((committed >= 0 && committed < start) || spec.log === 'emptied batches'))
    allowedAs = 'stock skips or stalls at a gap'
  else if (!isRepeat && committed < 0 && !readsFromBeginning(spec) && has(spec, 'join', 'deploy'))
    allowedAs = 'stock skips records in a rebalance before the first commit'
  else if (isRepeat && has(spec, 'join', 'deploy')) allowedAs = 'stock repeats records in a rebalance'
  else if (has(spec, 'replay') || spec.seeksBack || spec.onError.includes('seek')) allowedAs = 'stock misses a seek'
  yield { kind: `${rules[first.rule]}, by stock only`, text: first.detail, allowedAs }
}

function* contents({ stock, ours }: Runs): Iterable<Finding> {
  const known = new Map(stock.sim.emitted('record').map(record => [recordKey(record), record.content]))
  for (const { content, ...record } of ours.sim.emitted('record')) {
    const expected = known.get(recordKey(record)) ?? content
    if (content !== expected) yield { kind: 'content of a record', text: both(recordKey(record), expected, content) }
  }
}

function* commits({ spec, stock, ours }: Runs): Iterable<Finding> {
  for (const [i, log] of ours.sim.cluster.partitions.entries()) {
    if (mistakes(stock).some(({ partition }) => partition === log.key)) continue
    const partition = { start: log.start, committed: ours.world.firstCommits.get(log.key)! }
    const toEnd = (offset: number) =>
      offset >= 0 && offset <= log.end && log.nextRecord(offset, spec.readUncommitted) === undefined
        ? 0
        : Math.abs(log.end - offset)
    const start = readsFromBeginning(spec) ? log.start : (log.batches.find(({ at }) => at > 0)?.base ?? log.end)
    const figures = (run: typeof ours, when: 'before' | 'after') => {
      const offset = (when === 'before' ? run.atStop!.committed : run.sim.committed)[i]!
      const unread = toEnd(offset < 0 ? start : offset)
      return { offset, toEnd: toEnd(offset), unread, moved: Math.abs(offset - partition.committed) }
    }
    for (const when of ['before', 'after'] as const) {
      const difference = { spec, partition, stock: figures(stock, when), ours: figures(ours, when) }
      if (difference.stock.offset !== difference.ours.offset)
        yield differs('commits', `${log.key} ${when} the stop`, difference, allowed.otherCommits)
    }
  }
}

function* lifecycle({ spec, stock, ours }: Runs): Iterable<Finding> {
  const always = ['CONNECT', 'CRASH', 'STOP', 'DISCONNECT', 'RECEIVED_UNSUBSCRIBED_TOPICS']
  const ofRebalance = ['REBALANCING', 'GROUP_JOIN']
  for (const [i, { name }] of ours.sim.services.entries()) {
    const order = (types: string[]) => {
      const of = ({ sim }: Observed) =>
        sim.services[i]!.events.map(({ type }) => type).filter(type => types.includes(type))
      return [of(stock), of(ours)] as const
    }
    const all = order([...always, ...ofRebalance])
    if (same(...all)) continue
    const [theirs, mine] = order(ofRebalance)
    const figures = ({ atStop }: Observed, events: string[]) => ({ events: events.length, rounds: atStop!.rounds })
    const difference = { spec, stock: figures(stock, theirs), ours: figures(ours, mine) }
    const allowances = same(...order(always)) ? allowed.otherRebalanceEvents : []
    yield { ...differs('order of events', name, difference, allowances), text: both(name, ...all) }
  }
}

/** Whether a rebalance changed the first member's partitions. If not, the package does not report that rebalance. */
function hasRebalanced({ sim }: Observed): boolean {
  const assignments = sim.recorder.log.filter(entry => entry.type === 'assigned')
  const own = assignments.filter(({ member, partitions }) => member === 'm0' && partitions.length > 0)
  return new Set(own.map(({ partitions }) => partitions.length)).size > 1
}

/** Checks that event payloads and handler arguments have the same fields and field types as with stock kafkajs. */
function* payloads({ spec, stock, ours }: Runs): Iterable<Finding> {
  const shapes = ({ sim }: Observed) => {
    const last = new Map(
      sim.services.flatMap(({ events }) => events.map(({ type, payload }) => [type, payload] as const)),
    )
    return new Map([...last].map(([type, payload]) => [type, shapeOf(payload)]))
  }
  const mine = shapes(ours)
  // A service that stops within one heartbeat interval (plus a margin of 1.5 s) may never emit HEARTBEAT. So that event
  // is required from the package only if one of its services ran for longer before its stop began.
  const ranLongEnough = ({ startedAt, stoppedAt }: Pod) => stoppedAt! - startedAt > spec.sessionTimeout / 10 + 1500
  const hasSameWork = mistakes(stock).length === 0
  const isDue = (type: Event['type']) =>
    mine.has(type) ||
    (type === 'HEARTBEAT'
      ? ours.pods.some(ranLongEnough)
      : hasSameWork && type !== 'throw' && (type !== 'REBALANCING' || hasRebalanced(ours)))
  for (const [type, shape] of shapes(stock))
    if (isDue(type) && !same(shape, mine.get(type)))
      yield { kind: `payload of ${type}`, text: both('types', shape, mine.get(type)) }
}

/** An offset is a string, but may be unset in one of the runs. So null and undefined count as 'string' too. */
const typeOf = (key: string, value: unknown): unknown => (key === 'batch' ? shapeOf(value) : typeof (value ?? ''))
const shapeOf = (payload: unknown) =>
  Object.fromEntries(Object.entries(payload ?? {}).map(([k, v]) => [k, typeOf(k, v)]))

function* batchCount({ spec, stock, ours }: Runs): Iterable<Finding> {
  const figures = ({ sim, world }: Observed) => ({
    // How many attempts fail in an outage depends on when they are made, so those are not counted.
    batches:
      sim.emitted('START_BATCH_PROCESS').length - (spec.fails === 'brief outage' ? sim.emitted('throw').length : 0),
    handlerMs: sum(sim.emitted('END_BATCH_PROCESS').map(({ duration }) => duration)),
    produced: world.producedBatches,
  })
  const difference = { spec, stock: figures(stock), ours: figures(ours) }
  if (mistakes(stock).length === 0 && difference.stock.batches !== difference.ours.batches)
    yield differs('number of batches', 'in all', difference, allowed.otherBatchCounts)
}

/**
 * Checks the package's START_BATCH_PROCESS and END_BATCH_PROCESS events. Batch boundaries may differ from those of
 * stock kafkajs, but the events must come in pairs and describe the records that were really handled.
 */
function* batchEvents({ sim, world: { spec } }: Played): Iterable<Finding> {
  for (const { events } of sim.services) {
    const open = new Map<string, Payloads['START_BATCH_PROCESS'] & { handled: number }>()
    const paused = new Set<string>()
    for (const { type, payload, at } of events) {
      if (!payload || !('partition' in payload)) continue
      const key = partitionKey(payload)
      const wrong = (kind: string) => ({ kind, text: `${key} at ${Math.round(at)} ms` })
      const batch = open.get(key)
      if (type === 'pause') paused.add(key)
      if (type === 'resume') paused.delete(key)
      if (paused.has(key) && ['eachMessage', 'START_BATCH_PROCESS'].includes(type)) yield wrong('handled while paused')
      if (type === 'START_BATCH_PROCESS') {
        if (batch) yield wrong('batch without END_BATCH_PROCESS')
        open.set(key, { ...payload, handled: 0 })
        const working = [...open.values()].filter(({ batchSize }) => batchSize > 0)
        if (working.length > spec.concurrency) yield wrong('too many batches at once')
      }
      if (type === 'record') {
        if (batch && payload.offset >= Number(batch.firstOffset) && payload.offset <= Number(batch.lastOffset))
          batch.handled++
        else yield wrong('record outside its START_BATCH_PROCESS')
      }
      if (
        type === 'END_BATCH_PROCESS' &&
        (!batch || (spec.handler === 'eachMessage' && batch.handled !== payload.batchSize))
      )
        yield wrong('END_BATCH_PROCESS is not what was handled')
      if (type === 'END_BATCH_PROCESS' || type === 'throw') open.delete(key)
    }
  }
}

/** Matches kafkajs log messages that operators search for. If the stock run logs one, the package's run must too. */
const searched = /^(Starting|Stopped|Consumer has joined|Error when calling|Pausing|Resuming|Crash|The group is rebal)/

function* logLines({ spec, stock, ours }: Runs): Iterable<Finding> {
  const lines = ({ sim }: Observed) => sim.services.flatMap(service => service.lines)
  const texts = (list: Service['lines']) => new Set(list.map(({ label, message }) => `${label} ${message}`))
  const [theirs, mine] = [texts(lines(stock)), texts(lines(ours))]
  if (mistakes(stock).length > 0) return
  // A cooperative rebalance pauses nothing, so it is logged at debug level.
  const warnsOfRebalance = spec.assigner !== 'cooperative' && hasRebalanced(ours)
  for (const text of texts(lines(stock).filter(({ message }) => searched.test(message))))
    if (!mine.has(text) && (!text.includes('is rebalancing') || warnsOfRebalance))
      yield { kind: 'log line is missing', text }
  for (const text of mine) if (text.startsWith('ERROR') && !theirs.has(text)) yield { kind: 'error is logged', text }
}
