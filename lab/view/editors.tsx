/** The forms for topics and consumers. An edit adds a step to the scenario, or changes its start if `state.editsStart` is set. */

import type { ComponentChildren, ComponentProps } from 'preact'
import type { Action, Consumer, Member, Topic } from '../../src/tools/scenario/scenario'
import { nextNames } from '../model/edit'
import { limits } from '../model/url'
import { edit, state, update } from './state'

/** A form that edits `topic`, or creates a new topic if `topic` is undefined. */
export function TopicEditor({ topic }: { topic: Topic | undefined }) {
  // As in Kafka, a topic can only gain partitions. But in the scenario's initial state the user may choose any count.
  const min = topic && !state.editsStart ? topic.partitions + 1 : 1
  const initial = Math.max(min, topic?.partitions ?? 6)
  const read = (form: FormData): Topic => ({
    topic: topic?.topic ?? text(form, 'Name'),
    partitions: Number(text(form, 'Partitions')),
    racks: text(form, 'Broker racks').match(/[^\s,]+/g) ?? undefined,
    replicas: Number(text(form, 'Replicas')) || 1,
  })
  return (
    <Form title={topic?.topic ?? 'New topic'} actionsOf={form => [{ do: 'topic', topic: read(form) }]}>
      {!topic && <Field name="Name" required pattern=".*\S.*" />}
      <Field name="Partitions" type="number" min={min} max={limits.partitions} required defaultValue={initial} />
      <Field name="Broker racks" placeholder="none" defaultValue={topic?.racks?.join(' ') ?? ''} />
      <Field name="Replicas" type="number" min={1} max={9} defaultValue={topic?.replicas ?? 1} />
      <button type="submit">{topic ? 'Apply' : 'Add'}</button>
      {topic && <ActionButton label="Delete" steps={[{ do: 'delete', topic: topic.topic }]} />}
    </Form>
  )
}

export function ConsumerEditor({ consumer, topics }: { consumer: Member; topics: readonly Topic[] }) {
  const { id, down, rackId } = consumer
  const crash: Action[] = down ? [] : [{ do: 'crash', id }]
  const actionsOf = (form: FormData): Action[] => {
    const edited = readConsumer(id, form)
    return [state.editsStart ? { do: 'join', consumer: edited } : { do: 'subscribe', id, topics: edited.topics }]
  }
  return (
    <Form title={id} actionsOf={actionsOf}>
      {!state.editsStart && !down && <ActionButton label="Crash" steps={crash} />}
      {!state.editsStart && <ActionButton label="Restart" steps={[...crash, { do: 'restart', id }]} />}
      <ActionButton label="Remove" steps={[{ do: 'leave', id }]} />
      {state.editsStart && <Field name="Rack" placeholder="none" defaultValue={rackId ?? ''} />}
      {!down && <Subscription topics={topics} chosen={consumer.topics} />}
      {!down && <button type="submit">Apply</button>}
    </Form>
  )
}

export function NewConsumers({ topics, taken }: { topics: readonly Topic[]; taken: readonly string[] }) {
  const actionsOf = (form: FormData): Action[] => {
    const first = text(form, 'Name')
    const ids = [first, ...nextNames([...taken, first], Number(text(form, 'How many')) - 1)]
    return ids.map(id => ({ do: 'join', consumer: readConsumer(id, form) }))
  }
  return (
    <Form title="New consumers" actionsOf={actionsOf}>
      <Field name="Name" required pattern=".*\S.*" defaultValue={nextNames(taken, 1)[0]} />
      <Field name="How many" type="number" min={1} max={limits.consumers} required defaultValue="1" />
      <Field name="Rack" placeholder="none" />
      <Subscription topics={topics} chosen={null} />
      <button type="submit">Add</button>
    </Form>
  )
}

function Form(props: { title: string; actionsOf: (form: FormData) => Action[]; children: ComponentChildren }) {
  const submit = (event: SubmitEvent) => {
    event.preventDefault()
    const form = new FormData(event.target as HTMLFormElement)
    edit(props.actionsOf(form), form.has('sameRebalance'))
    if (state.editor?.startsWith('new-')) update({ editor: undefined })
  }
  return (
    <form class="line card" onSubmit={submit}>
      <h3>{props.title}</h3>
      {!state.editsStart && state.step > 0 && (
        <label>
          <input type="checkbox" name="sameRebalance" /> in the same rebalance as this step
        </label>
      )}
      {props.children}
    </form>
  )
}

/**
 * A button that adds each action in `steps` to the scenario as a step of its own. If the form's checkbox "in the same
 * rebalance" is ticked, the first action is added to the current step instead.
 */
function ActionButton({ label, steps }: { label: string; steps: readonly Action[] }) {
  const click = (event: MouseEvent) => {
    const sameRebalance = new FormData((event.target as HTMLButtonElement).form!).has('sameRebalance')
    for (const [i, action] of steps.entries()) edit([action], sameRebalance && i === 0)
  }
  return (
    <button type="button" onClick={click}>
      {label}
    </button>
  )
}

const Field = (props: ComponentProps<'input'>) => (
  <label class="field">
    {props.name} <input {...props} />
  </label>
)

const Subscription = ({ topics, chosen }: { topics: readonly Topic[]; chosen: readonly string[] | null }) => (
  <fieldset class="line" aria-label="Subscription">
    Subscribes to
    <label>
      <input type="checkbox" name="every" defaultChecked={chosen === null} /> every topic
    </label>
    {topics.map(({ topic }) => (
      <label key={topic}>
        <input type="checkbox" name="topics" value={topic} defaultChecked={chosen?.includes(topic) ?? true} /> {topic}
      </label>
    ))}
  </fieldset>
)

const text = (form: FormData, field: string): string => String(form.get(field) ?? '').trim()

const readConsumer = (id: string, form: FormData): Consumer => ({
  id,
  topics: form.has('every') ? null : form.getAll('topics').map(String),
  rackId: text(form, 'Rack') || undefined,
})
