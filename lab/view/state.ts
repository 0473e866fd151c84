/** The state of the page that compares strategies, and what changes it: going to a step, playback and editing. */

import { type Scenario, type Service, type Step, servicesOf } from '../../src/tools/scenario/scenario'
import { type Run, simulate } from '../model/simulate'
import { checkSize, decode, encode, type Position } from '../model/url'
import { describeStep } from '../model/wording'
import { reducedMotion } from './draw'

interface State extends Position {
  /** The index of the board that is shown on a narrow screen, which has room for only one. By default the last. */
  frontBoard?: number | undefined
  /** True if the page shows the assignment after the first round of a cooperative rebalance, not the final one. */
  showsFirstRound?: boolean
  isPlaying?: boolean
  /** A message, such as why an edit failed. Stays until it is dismissed or the scenario changes. */
  note?: { readonly about: 'url' | 'edit'; readonly text: string } | undefined
  /** The open form of group-strip.tsx: `topic-NAME`, `consumer-ID`, `new-topic`, `new-consumer` or `new-group`. */
  editor?: string | undefined
}

export let state: Readonly<State> = decode('')
export let runs: readonly Run[] = simulate(state.scenario)

/** Applies `changes`, simulates the scenario if it changed, and fires `statechange`, on which main.tsx redraws. */
export function update(changes: Partial<State>): void {
  if (changes.scenario && changes.scenario !== state.scenario) runs = simulate(changes.scenario, { ...state, runs })
  state = { ...state, ...changes }
  dispatchEvent(new Event('statechange'))
}

export const lastStep = (): number => state.scenario.steps.length
export const service = (): Service => servicesOf(state.scenario)[state.step]!
export const stepTitle = (step: number): string =>
  step > 0 ? describeStep(state.scenario.steps[step - 1]!) : 'the initial assignment'

const ROUND_MS = 1100
const STEP_MS = 2400
let roundTimer: number | undefined
let stepTimer: number | undefined

/**
 * Applies `changes`, such as a new step, to the state, and cancels the timers of playback and animation. With
 * `animateRounds`, a cooperative rebalance is shown after its first round for `ROUND_MS`, and then after its second.
 */
function show(changes: Partial<State>, animateRounds = false): void {
  clearTimeout(stepTimer)
  clearTimeout(roundTimer)
  update({ isPlaying: false, showsFirstRound: animateRounds && !reducedMotion.matches, ...changes })
  if (animateRounds) roundTimer = window.setTimeout(showRound, ROUND_MS, false)
}

export function showRound(showsFirstRound: boolean): void {
  clearTimeout(roundTimer)
  update({ showsFirstRound })
}

export function goTo(step: number, isPlaying = false): void {
  show({ step: Math.max(0, Math.min(step, lastStep())), isPlaying }, step === state.step + 1 && step <= lastStep())
  history.replaceState(null, '', encode(state))
}

export function togglePlayback(): void {
  const advance = () => {
    goTo(state.step + 1, state.step + 1 < lastStep())
    if (state.isPlaying) stepTimer = window.setTimeout(advance, STEP_MS)
  }
  goTo(state.step === lastStep() ? 0 : state.step, !state.isPlaying)
  if (state.isPlaying) stepTimer = window.setTimeout(advance, STEP_MS / 3)
}

/** Runs an edit of the user. If that throws, the page says why, and the open form keeps its input. */
export function attempt(edit: () => void): void {
  try {
    edit()
  } catch (error) {
    update({ note: { about: 'edit', text: `Not possible: ${(error as Error).message}.` } })
  }
}

/** Shows the end of a scenario that the user has made. Throws if it is impossible. The browser's Back undoes it. */
export function openScenario(scenario: Scenario, warning?: string): void {
  checkSize(scenario)
  const note = warning ? ({ about: 'edit', text: warning } as const) : undefined
  const editor = state.editor?.startsWith('new-') ? undefined : state.editor
  show({ scenario, step: scenario.steps.length, note, editor }, true)
  history.pushState(null, '', encode(state))
}

/** Continues the scenario with `added` after the step on screen, in place of its later steps. */
export function addSteps(...added: Step[]): void {
  const { start, steps } = state.scenario
  const dropped = steps.length - state.step
  const note = dropped > 0 ? `${dropped} of the steps had to be dropped. Your browser's Back undoes this.` : undefined
  openScenario({ start, steps: [...steps.slice(0, state.step), ...added] }, note)
}

/** Loads the scenario from the URL. If the URL is invalid, shows the default scenario and a notice. */
export function loadUrl(): void {
  try {
    show({ ...decode(location.hash), frontBoard: undefined, note: undefined, editor: undefined })
  } catch (error) {
    const text = `The URL is invalid: ${(error as Error).message}. This is the default scenario.`
    show({ ...decode(''), note: { about: 'url', text } })
  }
}
