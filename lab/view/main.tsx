import { presets } from '../model/presets'
import { encode } from '../model/url'
import { Boards } from './board'
import { CopyButton } from './controls'
import { draw } from './draw'
import { heirs } from './focus'
import { GroupStrip } from './group-strip'
import { Note } from './note'
import { handleShortcut, Player } from './player'
import { Legend } from './rows'
import { Scores } from './scores'
import { lastStep, loadUrl, runs, service, state, stepTitle } from './state'

const App = () => (
  <>
    <Header />
    <main {...heirs('step')}>
      <Note about="url" />
      <Scores />
      <Player />
      <Legend>Select a partition to see why. The figures are for this step.</Legend>
      <Boards />
      <GroupStrip />
      <Notes />
    </main>
    <p class="visually-hidden" aria-live="polite">
      {screenReaderSummary()}
    </p>
  </>
)

function Header() {
  const preset = presets.find(preset => preset === state.scenario)
  const options = Object.entries(state.scenario.start.options ?? {})
    .flatMap(([name, value]) => (value ? name : []))
    .join(' and ')
  return (
    <header>
      <div>
        <h1>Rebalance lab</h1>
        <p class="faint wide-only">Assignment strategies side by side, on the same consumer group</p>
      </div>
      <div class="line">
        <select
          aria-label="Scenario"
          value={preset?.key ?? ''}
          onChange={event => location.assign(`#preset=${event.currentTarget.value}`)}
        >
          {!preset && <option value="">Custom</option>}
          {presets.map(({ key, title }) => (
            <option key={key} value={key}>
              {title}
            </option>
          ))}
        </select>
        <CopyButton label="Copy link" text={() => new URL(encode(state), location.href).href} />
      </div>
      <p class="about">{preset?.about ?? 'This custom scenario is stored in the URL: copy the link to share it.'}</p>
      {options && (
        <p class="about">
          The package’s strategies use the live group’s {options}.
          {state.scenario.start.isMeasured &&
            ' The group measures its weights and can change them, but the lab keeps them as they were when this link was made.'}
        </p>
      )}
    </header>
  )
}

const Notes = () => (
  <section class="notes faint" aria-label="Notes">
    <p>
      A partition stops until every member has noticed the rebalance. That takes up to one heartbeat interval: 3 s in
      kafkajs, 1 s with cooperativeStickyAssignor. After a crash, the session has to time out first, unless the consumer
      uses this package and restarts on the same host.
    </p>
    <p>
      A live group gets the same partition counts, but its random member ids decide who gets which partitions. Keys: ←
      and → step, space plays. Tab reaches the partitions, and the arrow keys then go from one to the next.
    </p>
  </section>
)

function screenReaderSummary(): string {
  const costs = runs.flatMap(({ setup, outcomes }) => {
    const outcome = outcomes[state.step]
    return outcome ? `${setup.name} moved ${outcome.moved} and stopped ${outcome.stopped}` : []
  })
  const step = `Step ${state.step} of ${lastStep()}, ${stepTitle(state.step)}, ${service().consumers.length} consumers`
  return state.step > 0 ? `${step}: ${costs.join(', ')}.` : step
}

addEventListener('statechange', () => draw(<App />))
addEventListener('keydown', handleShortcut)
// Browsers fire popstate both for the Back button and when the URL fragment changes, so one listener is enough.
addEventListener('popstate', loadUrl)
loadUrl()
