import { expect, test } from '@jest/globals'
import { Partition } from '../group/partitions'
import { now } from '../timing'
import { Progress } from './progress'
import type { Retries } from './retries'
import type { Service } from './service'
import { PartitionState, type RunState, type Turn } from './state'

/** A partition that is read, and has no records. */
function start() {
  const service = { isPaused: (): boolean => false }
  const state = new PartitionState(
    Object.assign(new Partition('t', 0), { phase: 'active' }),
    service as unknown as Service,
  )
  Object.assign(state, { awaitsEvents: false, lookup: null })
  state.buffer.hasBacklog = false
  const [partitions, turns] = [new Map([[state.name, state]]), new Map<string, Partial<Turn>>()]
  const membership = { hasLease: true, mayConsume: true }
  const run = { partitions, turns, service, membership, brokerOf: (): number | undefined => 7 }
  const retries = { errorOf: (): unknown => undefined }
  return { state, run, retries, progress: new Progress(run as unknown as RunState, retries as unknown as Retries) }
}

type Setting = ReturnType<typeof start>
const error = new Error('no')
const withBacklog = ({ state }: Setting) => (state.buffer.hasBacklog = true)
const failing = ({ retries }: Setting) => (retries.errorOf = () => error)
const refused = ({ state }: Setting) => (state.backoff.error = error)
const handling = (pendingCommits: number) => (each: Setting) => each.run.turns.set('t-0', { pendingCommits })
const withoutLease = ({ run }: Setting) => (run.membership = { hasLease: false, mayConsume: false })
const lookingUp = (lookup: PartitionState['lookup']) => (each: Setting) => (each.state.lookup = lookup)

test.each<[string | undefined, ((setting: Setting) => unknown)[]]>([
  [undefined, []],
  [undefined, [failing]],
  [undefined, [withBacklog, ({ run }) => (run.service.isPaused = () => true)]],
  ['its handler waits for a commit', [handling(1)]],
  ['its handler makes no progress', [handling(0)]],
  ['its handler fails: Error: no', [handling(0), withBacklog, failing]],
  ['the coordinator does not respond', [withoutLease]],
  ['the coordinator does not respond', [withoutLease, ({ run }) => run.turns.set('t-0', { pendingHeartbeats: 1 })]],
  ['no broker responds', [({ run }) => (run.membership.mayConsume = false)]],
  ['onPartitionsAssigned has not returned', [({ state }) => (state.partition.phase = 'waiting')]],
  ['its revocation waits', [({ state }) => (state.partition.phase = 'draining')]],
  ['its GROUP_JOIN event waits', [({ state }) => (state.awaitsEvents = true)]],
  ['its committed offset cannot be read: Error: no', [lookingUp('committed'), refused]],
  ['its committed offset cannot be read', [lookingUp('rewind')]],
  ['it has no leader', [({ run }) => (run.brokerOf = () => undefined)]],
  ['it cannot be fetched from broker 7: Error: no', [refused]],
  ['it cannot be fetched from broker 7', [lookingUp('latest')]],
  ['it waits for the handlers of other partitions', [withBacklog]],
])('why a partition stands still (%#): %s', (reason, changes) => {
  const setting = start()
  for (const change of changes) change(setting)
  const obstacle = setting.progress.obstacleOf(setting.state.partition)
  expect(obstacle?.reason).toEqual(reason && expect.stringContaining(reason))
})

test('busy workers hang only if no handler has made progress for that long', () => {
  const { run, progress } = start()
  Object.assign(run, { idleWorkers: 0, handledAt: now() - 60_000, cluster: { brokers: new Map() } })
  expect(progress.hangsFor(30_000)).toBe(false)
  run.turns.set('t-0', { pendingCommits: 0, progressAt: now() - 60_000 })
  expect(progress.hangsFor(30_000)).toBe(true)
  run.turns.set('t-1', { pendingCommits: 0, progressAt: now() })
  expect(progress.hangsFor(30_000)).toBe(false)
})
