/** The state of the page that compares strategies, and the functions that change it: going to a step, playback and editing. */

import { type Strategy, strategies } from '../../src/tools/kafka-sticky'
import { type Action, describeStep, type Group } from '../../src/tools/scenario/scenario'
import { type Outcome, type Simulation, simulate } from '../../src/tools/scenario/simulate'
import { editStart } from '../model/edit'
import { decode, encode, type Position, tooLarge } from '../model/url'
import { reducedMotion } from './draw'

interface State extends Position {
  /** The strategy whose assignment is shown on a narrow screen, which has room for only one. */
  frontBoard: Strategy
  /** True if the page shows the assignment after the first of the two rounds of a cooperative rebalance, not the final one. */
  showsFirstRound?: boolean
  isPlaying?: boolean
  /** True if the user's edits change the scenario's initial group. False if they add a step after the step on screen. */
  editsStart: boolean
  /** A message at the top of the page, such as why an edit was impossible. Stays until dismissed or the scenario changes. */
  note?: string | undefined
  /** The partition that the user clicked. The panel of details.tsx explains what happened to it. */
  selected?: { topic: string; partition: number } | undefined
  /** Which form of editors.tsx is open, if any: `topic-NAME`, `consumer-ID`, `new-topic` or `new-consumer`. */
  editor?: string | undefined
}

export let state: Readonly<State> = { ...decode(''), frontBoard: 'cooperative-sticky', editsStart: false }
export let simulation: Simulation = simulate(state.scenario, strategies)

/** Applies `changes`, simulates the scenario if it has changed, and fires `statechange`, on which main.tsx redraws the page. */
export function update(changes: Partial<State>): void {
  state = { ...state, ...changes }
  if (simulation.scenario !== state.scenario) simulation = simulate(state.scenario, strategies)
  dispatchEvent(new Event('statechange'))
}

export const lastStep = (): number => state.scenario.steps.length
export const group = (): Group => simulation.groups[state.step]!
export const outcomeOf = (strategy: Strategy): Outcome => simulation.outcomes.get(strategy)![state.step]!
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

/** Applies an edit to the scenario, or shows why it is impossible. The browser's Back button undoes the edit. */
export function edit(actions: readonly Action[], sameRebalance = false): void {
  try {
    const { dropped, ...position } = state.editsStart ? withStart(actions) : withStep(actions, sameRebalance)
    const problem = tooLarge(position.scenario)
    if (problem) throw new Error(problem)
    const note = dropped > 0 ? `${dropped} of the steps had to be dropped. Your browser's Back undoes this.` : undefined
    show({ ...position, note }, !state.editsStart)
    history.pushState(null, '', encode(state))
  } catch (error) {
    update({ note: `Not possible: ${(error as Error).message}.` })
  }
}

function withStart(actions: readonly Action[]) {
  const scenario = editStart(state.scenario, actions)
  return { scenario, step: Math.min(state.step, scenario.steps.length), dropped: lastStep() - scenario.steps.length }
}

/**
 * Returns the scenario with `actions` as a new step after the current one or, with `sameRebalance`, appended to the
 * current step. All later steps are removed, and `dropped` is their number.
 */
function withStep(actions: readonly Action[], sameRebalance: boolean) {
  const steps = state.scenario.steps.slice(0, state.step)
  steps.push(sameRebalance ? [...steps.pop()!, ...actions] : actions)
  return { scenario: { start: state.scenario.start, steps }, step: steps.length, dropped: lastStep() - state.step }
}

/** Loads the scenario from the URL. If the URL is invalid, shows the default scenario and a notice. */
export function loadUrl(): void {
  try {
    show({ ...decode(location.hash), selected: undefined, note: undefined })
  } catch (error) {
    show({ ...decode(''), note: `The URL is invalid: ${(error as Error).message}. This is the default scenario.` })
  }
}
