// The rule of docs/guarantees.md for `serviceKeepsUncommittedRecords`. These services discard no buffer and never seek: they
// only count rebalances, and a handler drops its job if the count has changed meanwhile.
import type { PartitionsEvent } from '../../../../src'
import type { Service } from '../../driver/service'
import { type Expected, range, sleep, some, topic } from '../helpers'
import { type Script, type Scripts, withoutStock } from '../script'
import { offsetsAfter, rowOf, withDatabase } from '../stores'
import type { Testbed } from '../testbed'

const allPartitions = range(12)

/** Creates a pod that calls `interrupt` in a rebalance, with the partitions whose running jobs are to be dropped. */
type Interrupter = (sim: Testbed, interrupt: (partitions: readonly number[]) => void) => Service

const listener =
  (event: 'REBALANCING' | 'GROUP_JOIN', serviceKeepsUncommittedRecords: boolean): Interrupter =>
  (sim, interrupt) =>
    sim.service({ assignor: { serviceKeepsUncommittedRecords } }).on(event, () => interrupt(allPartitions))

const callbacks =
  (touch: 'named partitions' | 'all partitions'): Interrupter =>
  (sim, interrupt) => {
    const callback = ({ partitions }: PartitionsEvent) =>
      interrupt(touch === 'all partitions' ? allPartitions : (partitions[topic] ?? []))
    const all = { onPartitionsAssigned: callback, onPartitionsRevoked: callback, onPartitionsLost: callback }
    return sim.service({ assignor: { serviceKeepsUncommittedRecords: true, ...all } })
  }

/** Two busy pods get a third. An interrupted job is neither stored nor committed. */
const dropsJobs =
  (createPod: Interrupter, lost: Expected): Script =>
  async testbed => {
    const { sim, database } = withDatabase(testbed, { partitions: allPartitions.length, records: 30 })
    const start = () => {
      const interruptions = allPartitions.map(() => 0)
      const pod = createPod(sim, partitions => {
        for (const id of partitions) interruptions[id]!++
      })
      return pod.start({
        autoCommit: false,
        partitionsConsumedConcurrently: 6,
        async eachMessage(payload) {
          const before = interruptions[payload.partition]
          await sleep(700 + 600 * Math.random())
          if (interruptions[payload.partition] !== before) return
          database.write(rowOf(payload))
          await pod.consumer.commitOffsets(offsetsAfter(rowOf(payload)))
        },
      })
    }
    await Promise.all([start(), start()])
    await sleep(10_000).then(start)
    await sleep(120_000)
    sim.check('lost', database.lost, lost)
  }

export default {
  'dropped jobs: a handler that drops its job at REBALANCING loses nothing': dropsJobs(
    listener('REBALANCING', false),
    0,
  ),
  'dropped jobs: a handler that drops its job at GROUP_JOIN loses nothing': dropsJobs(listener('GROUP_JOIN', false), 0),
  'dropped jobs: with the option, a job dropped at REBALANCING is lost': withoutStock(
    dropsJobs(listener('REBALANCING', true), some),
  ),
  'dropped jobs: with the option, a job dropped at GROUP_JOIN is lost': withoutStock(
    dropsJobs(listener('GROUP_JOIN', true), some),
  ),
  'dropped jobs: partition callbacks that touch all partitions lose records': withoutStock(
    dropsJobs(callbacks('all partitions'), some),
  ),
  'dropped jobs: partition callbacks that touch only their partitions lose nothing': withoutStock(
    dropsJobs(callbacks('named partitions'), 0),
  ),
} satisfies Scripts
