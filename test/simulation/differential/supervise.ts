// A pod whose process dies in its handler, and the supervisor that restarts it.
import type { EachMessagePayload } from 'kafkajs'
import type { EachMessage, ServiceOptions } from '../driver/service'
import { forever, sleep } from './helpers'
import type { Testbed } from './testbed'

/** Runs a pod that dies at each record that `isDeadly`, and is restarted on its host 2 s later. Never resolves. */
export async function supervise(
  sim: Testbed,
  host: string,
  options: ServiceOptions,
  isDeadly: (payload: EachMessagePayload) => boolean,
) {
  while (true) {
    const service = sim.service(options)
    const eachMessage: EachMessage = async payload => {
      if (!isDeadly(payload)) return
      sim.kill(service)
      await forever()
    }
    void sim.spawn(service, { eachMessage }, host)
    await sim.until(() => service.process.dead, Number.POSITIVE_INFINITY)
    await sleep(2000)
  }
}
