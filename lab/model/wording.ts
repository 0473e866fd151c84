/** The parts of a scenario as the page's users read and type them. */

import { counted, rounded } from '../../src/report/wording'
import { maxOf, minOf } from '../../src/support/lists'
import type { Consumer, Service, Step, Topic } from '../../src/tools/scenario/scenario'

/** Reads topics such as `orders=12 audit=3`, between spaces or commas. Throws a message for the user if it cannot. */
export function parseTopics(text: string): Topic[] {
  const topics: Topic[] = []
  for (const word of text.match(/[^\s,]+/g) ?? [text]) {
    const [, topic, count] = /^([^=]+)=([1-9]\d*)$/.exec(word) ?? []
    if (!topic) throw new Error(`"${word}" is not a name with a partition count, such as orders=12`)
    if (topics.some(other => other.topic === topic)) throw new Error(`topic "${topic}" is given twice`)
    topics.push({ topic, partitions: Number(count) })
  }
  return topics
}

const past = { join: 'joined', leave: 'left', crash: 'crashed', start: 'started', stop: 'stopped' }

/**
 * Describes a step, such as `c2 crashes, c3 and c4 join`. Adjacent actions of the same kind share a verb.
 *
 * @param before the group before the step. With it, the text is in the past tense, and says what has changed.
 */
export function describeStep(step: Step, before?: Service): string {
  const isPast = before !== undefined
  const ids: string[] = []
  const phrases = step.flatMap((action, i) => {
    if ('topic' in action) {
      const { topic, partitions } = action.topic
      if (action.do === 'delete') return `topic ${topic} ${isPast ? 'was' : 'is'} deleted`
      return `topic ${topic} ${isPast ? 'grew to' : 'has'} ${counted(partitions, 'partition')}`
    }
    const { id, topics = ['every topic'] } = action.consumer
    if (action.do === 'subscribe')
      return `${id} ${before ? changeOfTopics(action.consumer, before) : `subscribes to ${enumerate(topics) || 'nothing'}`}`
    ids.push(id)
    if (step[i + 1]?.do === action.do) return []
    const ending = ids.length > 1 ? '' : action.do === 'crash' ? 'es' : 's'
    return `${enumerate(ids.splice(0))} ${isPast ? past[action.do] : action.do + ending}`
  })
  return phrases.join(', ')
}

function changeOfTopics(consumer: Consumer, before: Service): string {
  const all = before.topics.map(({ topic }) => topic)
  const [old, next] = [before.consumers.find(({ id }) => id === consumer.id)?.topics ?? all, consumer.topics ?? all]
  const added = enumerate(next.filter(topic => !old.includes(topic)))
  const dropped = enumerate(old.filter(topic => !next.includes(topic)))
  const changes = [added && `subscribed to ${added}`, dropped && `unsubscribed from ${dropped}`]
  return changes.filter(Boolean).join(' and ') || 'subscribed to the same topics'
}

/** Joins names into a phrase such as `a, b and c`. More than five names are shortened to `a, b … z (26)`. */
export function enumerate(names: readonly string[]): string {
  if (names.length <= 1) return names[0] ?? ''
  if (names.length > 5) return `${names[0]}, ${names[1]} … ${names.at(-1)} (${names.length})`
  return `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}

/** The lowest and the highest figure, such as `3–5`, or one figure if they are equal. */
export const rangeText = (figures: readonly number[]): string =>
  figures.length > 0 ? [...new Set([minOf(figures), maxOf(figures)].map(rounded))].join('–') : '–'

/** Generates unused consumer names by continuing the numbering of the last name that is no `podId`: c4 follows c3. */
export function nextNames(taken: readonly string[], count: number): string[] {
  const stem = taken.findLast(name => !/-v\d+$/.test(name))?.replace(/\d+$/, '') ?? 'c'
  const numbers = taken.filter(name => name.startsWith(stem)).map(name => Number(name.slice(stem.length)) || 0)
  return Array.from({ length: count }, (_, i) => `${stem}${Math.max(0, ...numbers) + 1 + i}`)
}
