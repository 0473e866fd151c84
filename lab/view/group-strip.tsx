/** Shows a button for each topic and consumer of the scenario's group. Clicking one opens a form that edits it (editors.tsx). */

import { nextNames } from '../model/edit'
import { Switch } from './controls'
import { ConsumerEditor, NewConsumers, TopicEditor } from './editors'
import { hueOf, topicLabel } from './rows'
import { edit, simulation, state, update } from './state'

export function GroupStrip() {
  const { editsStart, editor } = state
  const { topics, consumers } = simulation.groups[editsStart ? 0 : state.step]!
  const ids = consumers.map(({ id }) => id)
  const topic = topics.find(({ topic }) => editor === `topic-${topic}`)
  const consumer = consumers.find(({ id }) => editor === `consumer-${id}`)
  const addOne = () => edit([{ do: 'join', consumer: { id: nextNames(ids, 1)[0]!, topics: null } }])
  return (
    <section class="strip" aria-label="Group">
      <Switch
        name="What to change"
        options={['Act at this step', 'Change the start']}
        value={Number(editsStart)}
        onChange={i => update({ editsStart: i === 1, editor: undefined })}
      />
      <div class="line">
        <small>Topics</small>
        {topics.map(({ topic }, t) => (
          <Token key={topic} opens={`topic-${topic}`} kind="topic" style={hueOf(t)} label={topicLabel(t, topics)} />
        ))}
        <Token opens="new-topic" kind="add" label="+ topic" />
      </div>
      <div class="line">
        <small>Consumers</small>
        {consumers.map(({ id, down }) => (
          <Token key={id} opens={`consumer-${id}`} kind={down ? 'down' : ''} label={id} />
        ))}
        <button type="button" class="token add" onClick={addOne}>
          + 1
        </button>
        <Token opens="new-consumer" kind="add" label="+ consumers …" />
      </div>
      <div id="editor" key={editor}>
        {(topic || editor === 'new-topic') && <TopicEditor topic={topic} />}
        {consumer && <ConsumerEditor consumer={consumer} topics={topics} />}
        {editor === 'new-consumer' && <NewConsumers topics={topics} taken={ids} />}
      </div>
    </section>
  )
}

/** A button that opens or closes a form. `opens` identifies the form, and is stored in `state.editor` while the form is open. */
const Token = ({ opens, kind, label, style }: { opens: string; kind: string; label: string; style?: string }) => (
  <button
    type="button"
    class={`token ${kind}`}
    style={style}
    aria-expanded={state.editor === opens}
    aria-controls="editor"
    onClick={() => update({ editor: state.editor === opens ? undefined : opens })}
  >
    {label}
  </button>
)
