/** The controls that play a scenario: a button per step, back, forward and play/pause, and their keyboard shortcuts. */

import { Button } from './controls'
import { goTo, lastStep, state, stepTitle, togglePlayback } from './state'

export function Player() {
  const { step } = state
  return (
    <section class="player line" aria-label="Steps">
      {/* A button that is `disabled` would lose the focus at the first and the last step. */}
      <div class="playback line">
        <Button label="←" aria-label="Step back" aria-disabled={step === 0} onClick={() => goTo(step - 1)} />
        <Button
          label={state.isPlaying ? 'Pause' : 'Play'}
          class="play"
          disabled={lastStep() === 0}
          onClick={togglePlayback}
        />
        <Button
          label="→"
          aria-label="Step forward"
          aria-disabled={step === lastStep()}
          onClick={() => goTo(step + 1)}
        />
      </div>
      <div class="line">
        {Array.from({ length: lastStep() + 1 }, (_, i) => (
          <Button
            key={i}
            label={i}
            class="step"
            title={stepTitle(i)}
            aria-label={`Step ${i}: ${stepTitle(i)}`}
            data-key={i === step ? 'step' : undefined}
            aria-current={i === step ? 'step' : undefined}
            onClick={() => goTo(i)}
          />
        ))}
      </div>
      <h2>
        <small>{`Step ${step} of ${lastStep()}`}</small> {stepTitle(step)}
      </h2>
    </section>
  )
}

/** Arrow keys, Home and End go to another step, and space plays or pauses. */
export function handleShortcut(event: KeyboardEvent): void {
  const target = event.target as Element
  if (event.ctrlKey || event.metaKey || event.altKey || target.closest('input, select')) return
  const step = { ArrowLeft: state.step - 1, ArrowRight: state.step + 1, Home: 0, End: lastStep() }[event.key]
  if (step !== undefined) goTo(step)
  else if (event.key === ' ' && !target.closest('button, summary')) togglePlayback()
  else return
  event.preventDefault()
}
