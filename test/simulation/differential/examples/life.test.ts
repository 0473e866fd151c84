// The lives have to notice an example that breaks its promise. Each test plants a fault, and plays lives until one does.
import assert from 'node:assert/strict'
import { EventEmitter } from 'node:events'
import { test } from 'node:test'
import { root } from '../../../support/root'
import { modulesOf } from '../../runner/execute'
import { Testbed } from '../testbed'
import type { Example } from './example'
import { play } from './life'
import { examples, orderIn } from './promises'
import { changed } from './source'
import { outbox } from './variants'

type Outcome = Awaited<ReturnType<typeof play>>

async function expectFailure(file: string, example: Example, shows: (outcome: Outcome) => boolean) {
  for (let seed = 1; seed <= 100; seed++) {
    const sim = new Testbed({}, { seed, assigner: 'cooperative', modules: modulesOf(root) })
    if (shows(await sim.run(play(sim, file, example)))) return
  }
  assert.fail('100 lives have not shown it')
}

const loses = ({ lost }: Outcome) => lost.length > 0
const repeats = ({ repeated }: Outcome) => repeated.length > 0
const isWrong = (pattern: RegExp) => (outcome: Outcome) => outcome.wrong.some(text => pattern.test(text))

test('lives lose records if back-pressure with autoCommit has its queue in memory', () => {
  const standIns: Example['standIns'] = ({ downstream }) => ({
    modules() {
      const queue: Buffer[] = []
      const events = new EventEmitter()
      async function drain() {
        while (queue.length > 0)
          await downstream.call(() => downstream.gets(orderIn(queue[0]))).then(() => queue.shift(), Boolean)
        events.emit('drain')
      }
      const add = (mail: Buffer) => void (queue.push(mail) === 1 && drain())
      return { './mailer': { outbox: Object.assign(events, { add, isFull: () => queue.length >= 10 }) } }
    },
  })
  return expectFailure(outbox.file, { ...outbox.example, standIns }, loses)
})

const faults: [what: string, example: string, file: string, from: string | RegExp, to: string, shows: typeof loses][] =
  [
    ['leaves autoCommit on', 'back-pressure.js', 'back-pressure.js', 'autoCommit: false, ', '', loses],
    ['drops a mail that has failed', 'back-pressure.js', 'back-pressure.js', 'return false', 'return true', loses],
    ['does not finish its mail', 'back-pressure.js', 'back-pressure.js', /await sending\n/, '\n', repeats],
    [
      'never resumes',
      'back-pressure.js',
      'back-pressure.js',
      /for \(const resume .*/,
      '',
      ({ hasStalled }) => hasStalled,
    ],
    ['does not seek', 'testing/main.js', 'totals.js', /^ +seek\(.*/m, '', isWrong(/partition \d has/)],
    ['expects orders in each event', 'testing/main.js', 'totals.js', /orders = \[\]/g, 'orders', isWrong(/TypeError/)],
    [
      'does not load its cache',
      'partition-cache.mts',
      'cache.mts',
      'await cache.load()',
      ';',
      isWrong(/but there are/),
    ],
  ]

for (const [what, name, file, from, to, shows] of faults)
  test(`lives notice if ${name} ${what}`, () => {
    const edit = (text: string, path: string) => (path.endsWith(file) ? changed(text, from, to) : text)
    return expectFailure(`examples/${name}`, { ...examples[name]!, edit }, shows)
  })
