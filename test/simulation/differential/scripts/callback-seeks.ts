// A new group seeks to offset 40 of 100 in each of 12 partitions, on three brokers, as the recipe for a timestamp does.
import type { ServiceOptions } from '../../driver/service'
import { at, range, sleep, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import { withoutListeners } from '../stores'

const seeks =
  (from: 'callback' | 'listener', options: ServiceOptions): Script =>
  async testbed => {
    const sim = testbed({ partitions: 12, records: 100, brokers: 3, initialDelay: 3000, assigner: 'sticky' })
    for (const _ of range(2)) {
      async function seek(partitions: readonly number[] = []) {
        const uncommitted = partitions.filter(id => sim.committed[id]! < 0)
        await sleep(50)
        for (const id of uncommitted) pod.consumer.seek(at(40, id))
      }
      const assignor = { ...options.assignor }
      if (from === 'callback') assignor.onPartitionsAssigned = ({ partitions }) => seek(partitions[topic])
      const pod = withoutListeners(sim, { defaultLoop: true, fromBeginning: false, ...options, assignor })
      if (from === 'listener') pod.on('GROUP_JOIN', ({ memberAssignment }) => seek(memberAssignment[topic]))
      void pod.start()
    }
    await sleep(30_000)
    const wanted = sim.handled.filter(({ offset }) => offset >= 40)
    sim.check('lost', 12 * 60 - new Set(wanted.map(({ partition, offset }) => `${partition}@${offset}`)).size, 0)
  }

export default {
  "callback seeks: the package's loop keeps the seeks of onPartitionsAssigned": withoutStock(
    seeks('callback', { assignor: { keepKafkaJSLoop: false } }),
  ),
  'callback seeks: a bare stickyAssignor() keeps the seeks of a GROUP_JOIN listener, as stock does': seeks(
    'listener',
    {},
  ),
} satisfies Scripts
