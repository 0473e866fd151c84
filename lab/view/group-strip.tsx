/** Shows a button for each topic and consumer of the scenario's group. Clicking one opens a form that edits it (editors.tsx). */

import { deployOf, nextNames } from '../model/scenario'
import { ConsumerEditor, NewConsumers, NewGroup, TopicEditor } from './editors'
import { hueOf, topicLabel } from './rows'
import { addSteps, service, state, update } from './state'

export function GroupStrip() {
  const { editor } = state
  const { topics, consumers } = service()
  const ids = consumers.map(({ id }) => id)
  const topic = topics.find(({ topic }) => editor === `topic-${topic}`)
  const consumer = consumers.find(({ id }) => editor === `consumer-${id}`)
  const addOne = () => addSteps([{ do: 'join', consumer: { id: nextNames(ids, 1)[0]! } }])
  return (
    <section class="strip" aria-label="Group">
      <div class="line">
        <small>Group</small>
        <button type="button" class="token add" onClick={() => addSteps(...deployOf(consumers))}>
          deploy
        </button>
        <Token opens="new-group" kind="add" label="start with my own …" />
      </div>
      <div class="line">
        <small>Topics</small>
        {topics.map(({ topic }, t) => (
          <Token key={topic} opens={`topic-${topic}`} kind="topic" style={hueOf(t)} label={topicLabel(t, topics)} />
        ))}
        <Token opens="new-topic" kind="add" label="+ topic" />
      </div>
      <div class="line">
        <small>Consumers</small>
        {ids.map(id => (
          <Token key={id} opens={`consumer-${id}`} kind="" label={id} />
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
        {editor === 'new-group' && <NewGroup />}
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
