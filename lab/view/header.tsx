import { presets } from '../model/presets'
import { encode } from '../model/url'
import { CopyButton } from './controls'
import { state } from './state'

export function Header() {
  const preset = presets.find(preset => preset === state.scenario)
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
    </header>
  )
}
