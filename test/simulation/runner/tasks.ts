// A task describes one simulation run as plain data, so that it can be sent to a worker process.
// The results of tasks with the same `name` are printed as one summary.
import type { ExcuseCounts } from '../../support/excuses'
import { scripts } from '../differential/scripts/index'
import type { Admitted, Cause, Worse } from '../differential/services/causes'
import type { Drawn } from '../differential/services/choices'
import type { Scenario } from '../scenarios/harness/scenario'

export type DifferentialTask = { name: string; seed: number; script?: string; calls?: true; service?: Drawn }
/** Compares the figures of a service `against` 'stock' or the build in that folder. The seed draws a missing `service`. */
export type ComparisonTask = {
  name: string
  seed: number
  against: string
  admitted: Admitted[]
  reported: Cause[]
  service?: Drawn
}
/** A task that runs `twice` must give the same transcript and number of events both times. */
export type Task = (Scenario | DifferentialTask | ComparisonTask) & { twice?: boolean }

/** What a worker process is sent. */
export interface Request {
  task: Task
  /** The folder of the package under test. */
  module: string
  /** The folder of a build to compare it with. */
  otherModule?: string | undefined
}

export interface Result {
  /** The broken guarantees. `at` is a virtual time. */
  violations: { kind: string; text: string; at?: number }[]
  /** The first difference from the run with the other build, or null. Is missing if the two were not compared. */
  difference?: string | null
  hours: number
  events: number
  records: number
  /** Of a scenario: how many dead members were removed by members that started on their host. */
  removals?: number
  /** Of a scenario: how often plain assigners have joined from within a fetch. */
  joinsInFetches?: number
  /** Of a scenario: the changes of owner. */
  moves?: number
  excuses?: ExcuseCounts
  /** Of a differential test: what both sides measured, and the allowed differences that it showed. */
  figures?: string
  allowed?: string[]
  /** Of a comparison. */
  worse?: Worse[]
}

export const labelOf = (task: Task) => `${'script' in task ? task.script : task.name}, seed ${task.seed}`

/** Whether a kind of violation fails a run. Those of members that run stock kafkajs are only printed. */
export const isOurs = (kind: string) => !kind.startsWith('stock kafkajs')

export const seeds = (first: number, length: number) => Array.from({ length }, (_, i) => first + i)

export const randomService = (seed: number): DifferentialTask => ({ name: 'random differential tests', seed })
export const randomCalls = (seed: number): DifferentialTask => ({ name: 'random orders of calls', seed, calls: true })

/** Returns a task for each script of differential/scripts/ whose name matches the regex. Throws if none does. */
export function matchingScripts(pattern: string, seed = 1): DifferentialTask[] {
  const names = Object.keys(scripts).filter(name => new RegExp(pattern).test(name))
  if (names.length === 0) throw new Error(`no script matches ${pattern}`)
  return names.map(script => ({ name: 'scripted differential tests', seed, script }))
}

/** The signals with which a worker's watchdog ends an endless loop. Neither the kernel nor a user sends these. */
export const hangSignals = { ours: 'SIGVTALRM', stock: 'SIGALRM' } as const
