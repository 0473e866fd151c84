// @ts-nocheck
// Compares two runs of one randomly generated service (`spec`, from generate.ts): with stock kafkajs, and with the package.
import { isDeepStrictEqual as same } from 'node:util'
import { durations } from './durations'

/**
 * Returns the differences between two results of `runPhases`, each as `{ kind, text, row? }`. `row` is set if the table in
 * docs/differences.md allows the difference, and names the entry of that table. Any other difference fails the test.
 */
export function compare(spec, stock, ours) {
  const checks = [records, contents, batches]
  if (!stock.isStuck && !ours.isStuck) checks.push(commits, lifecycle, payloads, logLines, durations)
  return checks.flatMap(check => [...check({ spec, stock, ours })])
}

const emitted = ({ services }, type) => services.flatMap(service => service.emitted(type))
const both = (what, stock, ours) => `${what}: stock ${JSON.stringify(stock)}, ours ${JSON.stringify(ours)}`
const mistakes = ({ ledger }) => ledger.mistakes
const seeks = ({ rewind, incidents }) => rewind || incidents.some(({ action }) => action === 'seek')

/** Checks for skipped and repeated records. They are allowed only in the stock run, and only as docs/differences.md lists. */
function* records({ spec, stock, ours }) {
  for (const { kind, text } of mistakes(ours)) yield { kind: `records ${kind}`, text }
  const [first] = mistakes(stock)
  if (first) {
    const { start, committed, keepsEmpty } = spec.partitions.find(p => `${p.topic}-${p.id}` === first.key)
    const isOvertaken = committed >= 0 && committed < start
    let row
    if (first.kind === 'from an aborted transaction') row = 'aborted transactions'
    else if (first.kind !== 'repeated' && (isOvertaken || keepsEmpty)) row = 'no skipped records'
    else if (first.kind === 'repeated' && spec.second) row = 'rebalance'
    else if (seeks(spec)) row = 'seek'
    yield { kind: `records ${first.kind} by stock only`, text: first.text, row }
  }
}

function* contents({ stock, ours }) {
  const known = new Map(emitted(stock, 'record').map(({ key, offset, content }) => [`${key}@${offset}`, content]))
  for (const { key, offset, content } of emitted(ours, 'record')) {
    const expected = known.get(`${key}@${offset}`) ?? content
    if (content !== expected) yield { kind: 'content of a record', text: both(key, expected, content) }
  }
}

function* commits({ spec, stock, ours }) {
  const { logs, handled, readUncommitted } = ours.ledger
  for (const [i, log] of [...logs.values()].entries())
    for (const when of ['committedBeforeStop', 'committed']) {
      const [theirs, mine] = [stock[when][i], ours[when][i]]
      if (theirs === mine || !same(stock.ledger.handled[log.key], handled[log.key])) continue
      const isAtEnd = offset =>
        offset >= 0 && offset <= log.end && log.nextRecord(offset, readUncommitted) === undefined
      let row
      if (isAtEnd(mine) && theirs < 0 && spec.run.autoCommit && !spec.consumer.fromBeginning) row = 'no skipped records'
      // If retention has deleted the record at the committed offset, stock kafkajs overwrites the commit with -1 or -2 (latest or
      // earliest), even without autoCommit. The package leaves the commit unchanged, which is a documented difference.
      else if (theirs < 0 && mine >= 0 && mine === spec.partitions[i].committed && mine < log.start)
        row = 'no skipped records'
      else if (isAtEnd(mine) && theirs < 0 && spec.run.autoCommit && spec.partitions[i].committed >= 0)
        row = 'no skipped records'
      // Both runs have committed all records, and differ only in whether the commit also covers a trailing transaction marker.
      // That depends on where a fetched batch ends, which prefetching is allowed to change.
      else if (isAtEnd(mine) && isAtEnd(theirs)) row = 'prefetch'
      yield { kind: 'commits', text: both(`${log.key} ${when}`, theirs, mine), row }
    }
}

function* lifecycle({ spec, stock, ours }) {
  const always = ['CONNECT', 'CRASH', 'STOP', 'DISCONNECT', 'RECEIVED_UNSUBSCRIBED_TOPICS']
  const order = types =>
    [stock, ours].map(side => side.services.map(s => s.events.map(e => e.type).filter(type => types.includes(type))))
  const all = order([...always, 'REBALANCING', 'GROUP_JOIN'])
  if (same(...all)) return
  const row = spec.second && same(...order(always)) ? 'rebalance' : undefined
  yield { kind: 'order of events', text: both('events', ...all), row }
}

/** Checks that event payloads and handler arguments have the same fields and field types with the package as with stock kafkajs. */
function* payloads({ spec, stock, ours }) {
  const shapes = ({ services }) => {
    const last = new Map(services.flatMap(({ events }) => events.map(({ type, payload }) => [type, payload])))
    return new Map([...last].map(([type, payload]) => [type, shapeOf(payload)]))
  }
  const mine = shapes(ours)
  // A service that stops within one heartbeat interval (plus a margin of 1.5 s) may never emit HEARTBEAT. So that event is
  // required from the package only if one of its services ran for longer.
  const ranLongEnough = ({ events }) =>
    (events.find(({ type }) => type === 'STOP') ?? events.at(-1)).at - events[0].at >
    (spec.consumer.heartbeatInterval ?? 3000) + 1500
  const hasSameWork = mistakes(stock).length === 0
  const isDue = type =>
    mine.has(type) || (type === 'HEARTBEAT' ? ours.services.some(ranLongEnough) : hasSameWork && type !== 'throw')
  for (const [type, shape] of shapes(stock))
    if (isDue(type) && !same(shape, mine.get(type)))
      yield { kind: `payload of ${type}`, text: both('types', shape, mine.get(type)) }
}

/** An offset is a string, but may be unset in one of the runs. So null and undefined count as 'string' too. */
const typeOf = (key, value) => (key === 'batch' ? shapeOf(value) : typeof (value ?? ''))
const shapeOf = payload => Object.fromEntries(Object.entries(payload ?? {}).map(([k, v]) => [k, typeOf(k, v)]))

/**
 * Checks the package's START_BATCH_PROCESS and END_BATCH_PROCESS events. Batch boundaries may differ from those of stock
 * kafkajs, but the events must come in pairs and describe the records that were really handled.
 */
function* batches({ spec, stock, ours }) {
  const counts = [stock, ours].map(side => emitted(side, 'START_BATCH_PROCESS').length)
  const row = spec.handler === 'message' && counts[1] > counts[0] ? 'turns' : 'prefetch'
  if (!same(...counts)) yield { kind: 'number of batches', text: both('batches', ...counts), row }
  for (const { events } of ours.services) {
    const [open, paused] = [new Map(), new Set()]
    for (const { type, payload, at } of events) {
      const key = payload?.key ?? `${payload?.topic}-${payload?.partition}`
      const wrong = kind => ({ kind, text: `${key} at ${Math.round(at)} ms` })
      const batch = open.get(key)
      if (type === 'pause') paused.add(key)
      if (type === 'resume') paused.delete(key)
      if (paused.has(key) && ['eachMessage', 'START_BATCH_PROCESS'].includes(type)) yield wrong('handled while paused')
      if (type === 'START_BATCH_PROCESS') {
        if (batch) yield wrong('batch without END_BATCH_PROCESS')
        open.set(key, { ...payload, handled: 0 })
        const working = [...open.values()].filter(({ batchSize }) => batchSize > 0)
        if (working.length > spec.run.partitionsConsumedConcurrently) yield wrong('too many batches at once')
      }
      if (type === 'record') {
        if (batch && payload.offset >= batch.firstOffset && payload.offset <= batch.lastOffset) batch.handled++
        else yield wrong('record outside its START_BATCH_PROCESS')
      }
      if (
        type === 'END_BATCH_PROCESS' &&
        (!batch || (spec.handler === 'message' && batch.handled !== payload.batchSize))
      )
        yield wrong('END_BATCH_PROCESS is not what was handled')
      if (type === 'END_BATCH_PROCESS' || type === 'throw') open.delete(key)
    }
  }
}

/** Matches the log messages of kafkajs that operators search for. If the stock run logs one, the package's run must log it too. */
const searched = /^(Starting|Stopped|Consumer has joined|Error when calling|Pausing|Resuming|Crash|The group is rebal)/

function* logLines({ stock, ours }) {
  const lines = ({ services }) => services.flatMap(service => service.lines)
  const texts = list => new Set(list.map(({ label, message }) => `${label} ${message}`))
  const [theirs, mine] = [texts(lines(stock)), texts(lines(ours))]
  if (mistakes(stock).length > 0) return
  for (const text of texts(lines(stock).filter(({ message }) => searched.test(message))))
    if (!mine.has(text)) yield { kind: 'log line is missing', text }
  for (const text of mine) if (text.startsWith('ERROR') && !theirs.has(text)) yield { kind: 'error is logged', text }
}
