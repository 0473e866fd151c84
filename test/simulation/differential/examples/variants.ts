// Programs that get lives although examples/ does not have them in this form.
import { EventEmitter } from 'node:events'
import type { Example } from './example'
import { examples, orderIn } from './promises'
import { changed } from './source'
import { remote } from './stand-ins'

type Variant = { file: string; example: Example }

/** A queue that has stored a mail when `add()` resolves, and is full at times. */
export const outbox: Variant = {
  file: 'test/simulation/differential/examples/outbox.js',
  example: {
    promise: 'loses nothing, and repeats nothing in a deploy',
    payments: 'any',
    standIns: ({ sim, downstream }) => ({
      modules() {
        const events = new EventEmitter()
        const isFull = () => sim.now % 10_000 < 4000
        setInterval(() => isFull() || events.emit('drain'), 2000)
        const { add } = remote({ add: mail => downstream.gets(orderIn(mail)) }, downstream.call)
        return { './mailer': { outbox: Object.assign(events, { add, isFull }) } }
      },
    }),
  },
}

const edited = (name: string, from: string, to: string, rest?: Partial<Example>): Variant => ({
  file: `examples/${name}`,
  example: { ...examples[name]!, edit: text => changed(text, from, to), ...rest },
})

const failingCommit = `(offsets =>
  Math.random() < 0.05 ? Promise.reject(new Error('the commit has failed')) : consumer.commitOffsets(offsets))(`

export const variants: Record<string, Variant> = {
  'back-pressure with a durable queue': outbox,
  // The commits to Kafka would hide a seek that is missed.
  'postgres/own-offsets.js without autoCommit': edited('postgres/own-offsets.js', '.run({', '$& autoCommit: false,'),
  ...Object.fromEntries(
    ['back-pressure.js', 'join.js', 'postgres/buffer.js'].map(name => [
      `${name} with commits that fail`,
      edited(name, 'consumer.commitOffsets(', failingCommit, { promise: 'loses nothing' }),
    ]),
  ),
}
