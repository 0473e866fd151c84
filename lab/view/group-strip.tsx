/** Shows a button for each topic and consumer. Clicking one opens a form, which adds a step to the scenario. */

import type { ComponentChildren, ComponentProps } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { type Consumer, deployOf, podId, type Topic } from '../../src/tools/scenario/scenario'
import { limits } from '../model/url'
import { nextNames, parseTopics } from '../model/wording'
import { Button } from './controls'
import { heirs } from './focus'
import { Note } from './note'
import { hueOf, topicLabel } from './rows'
import { holdInPlace, reveal } from './scrolling'
import { addSteps, attempt, openScenario, service, state, update } from './state'

export function GroupStrip() {
  const { editor } = state
  const { topics, consumers } = service()
  const ids = consumers.map(({ id }) => id)
  const topic = topics.find(({ topic }) => editor === `topic-${topic}`)
  const consumer = consumers.find(({ id }) => editor === `consumer-${id}`)
  const addOne = () => addSteps([{ do: 'join', consumer: { id: nextNames(ids, 1)[0]! } }])
  const deploy = () => {
    if (consumers.length === 0) throw new Error('there is no consumer to replace')
    addSteps(...deployOf(consumers))
  }
  // When a form closes, the focus returns to the button that opened it. If that is gone too, to the one beside it.
  // A new group is shown from the top, so the focus goes there.
  const openers = heirs(editor === 'new-group' ? 'step' : (editor ?? ''), topic ? 'new-topic' : 'new-consumer')
  const hasForm = Boolean(topic || consumer || editor?.startsWith('new-'))
  const form = useRef<HTMLDivElement>(null)
  useLayoutEffect(() => void (hasForm && reveal(form.current!)), [editor])
  return (
    <section class="strip" aria-label="Group" {...openers} onClickCapture={holdInPlace}>
      {/* Below the buttons, a note that is scrolled into view would push them away from the pointer. */}
      {!hasForm && <Note about="edit" />}
      <div class="line">
        <small>Group</small>
        <Edit class="token add" label="deploy" edit={deploy} />
        <Token opens="new-group" kind="add" label="start with my own …" />
      </div>
      <div class="line">
        <small>Topics</small>
        <Token opens="new-topic" kind="add" label="+ topic" />
        {topics.map(({ topic }, t) => (
          <Token key={topic} opens={`topic-${topic}`} kind="topic" style={hueOf(t)} label={topicLabel(t, topics)} />
        ))}
      </div>
      <div class="line">
        <small>Consumers</small>
        <Edit class="token add" label="+ 1" edit={addOne} />
        <Token opens="new-consumer" kind="add" label="+ consumers …" />
        {ids.map(id => (
          <Token key={id} opens={`consumer-${id}`} kind="" label={id} />
        ))}
      </div>
      <div id="editor" key={editor} ref={form}>
        {(topic || editor === 'new-topic') && <TopicEditor topic={topic} taken={topics} />}
        {consumer && <ConsumerEditor consumer={consumer} topics={topics} />}
        {editor === 'new-consumer' && <NewConsumers topics={topics} taken={ids} />}
        {editor === 'new-group' && <NewGroup />}
      </div>
      {hasForm && <Note about="edit" />}
    </section>
  )
}

const Edit = ({ edit, ...props }: { label: string; class?: string; edit: () => void }) => (
  <Button {...props} onClick={() => attempt(edit)} />
)

/** A button that opens or closes a form. `opens` identifies the form, and is in `state.editor` while it is open. */
const Token = ({ opens, kind, label, style }: { opens: string; kind: string; label: string; style?: string }) => (
  <Button
    label={label}
    class={`token ${kind}`}
    style={style}
    data-key={opens}
    aria-expanded={state.editor === opens}
    aria-controls="editor"
    onClick={() => update({ editor: state.editor === opens ? undefined : opens })}
  />
)

function NewGroup() {
  const submit = (form: FormData) => {
    const start = {
      topics: parseTopics(text(form, 'Topics')),
      consumers: Array.from({ length: Number(text(form, 'Consumers')) }, (_, i) => ({ id: podId(i, 1) })),
    }
    openScenario({ start, steps: [] })
    // Everything is new, and the page shows it above this form.
    scrollTo({ top: 0 })
  }
  return (
    <Form title="New group" verb="Start" submit={submit}>
      <Field name="Topics" required class="long" aria-describedby="format" defaultValue="orders=12 audit=3" />
      <small id="format">
        name=partitions for each topic, with spaces between; {limits.partitions} partitions at most
      </small>
      <Count name="Consumers" max={limits.consumers} defaultValue={4} />
    </Form>
  )
}

/** A form that adds partitions to `topic`, or creates a new topic if `topic` is undefined. */
function TopicEditor({ topic, taken }: { topic: Topic | undefined; taken: readonly Topic[] }) {
  const min = (topic?.partitions ?? 0) + 1
  const read = (form: FormData): Topic => ({
    topic: topic?.topic ?? text(form, 'Name'),
    partitions: Number(text(form, 'Partitions')),
    racks: words(form, 'Broker racks'),
  })
  const submit = (form: FormData) => {
    const given = read(form)
    if (!topic && taken.some(other => other.topic === given.topic)) throw new Error(`"${given.topic}" already exists`)
    addSteps([{ do: 'grow', topic: given }])
  }
  return (
    <Form title={topic?.topic ?? 'New topic'} verb={topic ? 'Apply' : 'Add'} submit={submit}>
      {topic ? <Edit label="Delete" edit={() => addSteps([{ do: 'delete', topic }])} /> : <Name />}
      <Count name="Partitions" min={min} max={limits.partitions} defaultValue={topic ? min : 6} />
      <Field name="Broker racks" placeholder="none" defaultValue={topic?.racks?.join(' ') ?? ''} />
    </Form>
  )
}

function ConsumerEditor({ consumer, topics }: { consumer: Consumer; topics: readonly Topic[] }) {
  const submit = (form: FormData) => addSteps([{ do: 'subscribe', consumer: { ...consumer, topics: chosenIn(form) } }])
  return (
    <Form title={consumer.id} verb="Apply" submit={submit}>
      <Edit label="Crash" edit={() => addSteps([{ do: 'crash', consumer }])} />
      <Edit label="Remove" edit={() => addSteps([{ do: 'leave', consumer }])} />
      <Subscription key={JSON.stringify(consumer.topics)} topics={topics} initial={consumer.topics} />
    </Form>
  )
}

function NewConsumers({ topics, taken }: { topics: readonly Topic[]; taken: readonly string[] }) {
  const submit = (form: FormData) => {
    const first = text(form, 'Name')
    const ids = [first, ...nextNames([...taken, first], Number(text(form, 'How many')) - 1)]
    const settings = { topics: chosenIn(form), rackId: text(form, 'Rack') || undefined }
    addSteps(ids.map(id => ({ do: 'join', consumer: { id, ...settings } })))
  }
  return (
    <Form title="New consumers" verb="Add" submit={submit}>
      <Name defaultValue={nextNames(taken, 1)[0]} />
      <Count name="How many" max={limits.consumers} defaultValue={1} />
      <Field name="Rack" placeholder="none" />
      <Subscription topics={topics} initial={undefined} />
    </Form>
  )
}

function Form(props: { title: string; verb: string; submit: (form: FormData) => void; children: ComponentChildren }) {
  const submit = (event: SubmitEvent & { currentTarget: HTMLFormElement }) => {
    event.preventDefault()
    attempt(() => props.submit(new FormData(event.currentTarget)))
  }
  return (
    <form class="line card" onSubmit={submit}>
      <h3>{props.title}</h3>
      {props.children}
      <button type="submit">{props.verb}</button>
    </form>
  )
}

const Field = (props: ComponentProps<'input'>) => (
  <label class="field">
    {props.name} <input {...props} />
  </label>
)

const Name = (props: { defaultValue?: string | undefined }) => (
  <Field name="Name" required pattern=".*\S.*" {...props} />
)
const Count = (props: { name: string; min?: number; max: number; defaultValue: number }) => (
  <Field type="number" min={1} required {...props} />
)

/** "Every topic" includes those of later steps. Ticking it ticks all topics, and unticking a topic unticks it. */
function Subscription({ topics, initial }: { topics: readonly Topic[]; initial: Consumer['topics'] }) {
  const [chosen, choose] = useState(initial)
  const ticked = chosen ?? topics.map(({ topic }) => topic)
  const toggle = (topic: string) =>
    choose(ticked.includes(topic) ? ticked.filter(t => t !== topic) : [...ticked, topic])
  return (
    <fieldset class="line" aria-label="Subscription">
      Subscribes to
      <label>
        <input type="checkbox" name="every" checked={!chosen} onChange={() => choose(chosen ? undefined : ticked)} />{' '}
        every topic
      </label>
      {topics.map(({ topic }) => (
        <label key={topic}>
          <input
            type="checkbox"
            name="topics"
            value={topic}
            checked={ticked.includes(topic)}
            onChange={() => toggle(topic)}
          />{' '}
          {topic}
        </label>
      ))}
    </fieldset>
  )
}

const text = (form: FormData, field: string): string => String(form.get(field) ?? '').trim()
const words = (form: FormData, field: string): string[] => text(form, field).match(/[^\s,]+/g) ?? []
const chosenIn = (form: FormData) => (form.has('every') ? undefined : form.getAll('topics').map(String))
