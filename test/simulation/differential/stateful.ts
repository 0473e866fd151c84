import type { PartitionsEvent } from '../../../src'
import type { RunOptions, ServiceOptions } from '../driver/service'
import { topic } from './helpers'
import type { Testbed } from './testbed'

export type Load = (partitions: number[]) => unknown

/**
 * A service that needs a partition's state from a store before it can handle a record. With the package it loads that in
 * onPartitionsAssigned, and with stock kafkajs in its handler, at the first record.
 */
export function stateful(sim: Testbed, load: Load, options: ServiceOptions = {}, runOptions: RunOptions = {}) {
  const loaded = new Set<number>()
  const loadAll = async (ids: number[]) => {
    await load(ids)
    for (const id of ids) loaded.add(id)
  }
  const onPartitionsAssigned = ({ partitions }: PartitionsEvent) => loadAll([...partitions[topic]!])
  const service = sim.service({ ...options, assignor: { ...options.assignor, onPartitionsAssigned } })
  const run: RunOptions = {
    ...runOptions,
    async eachMessage(payload) {
      if (!loaded.has(payload.partition)) {
        if (service.assignor) sim.check('handledWithoutState', true, false)
        await loadAll([payload.partition])
      }
      await runOptions.eachMessage?.(payload)
    },
  }
  return { service, run, start: () => service.start(run) }
}
