// Starts and stops services in processes of their own. Each function resolves outside that process, so that the script
// goes on if the pod is frozen or killed.
import { rebalanceEvents } from '../driver/events'
import type { RunOptions, Service, ServiceOptions } from '../driver/service'
import type { Testbed } from './testbed'

export async function launch(sim: Testbed, pod: Service, run: RunOptions): Promise<Service> {
  let hasStarted = false
  void sim.spawn(pod, run, pod.name).then(() => (hasStarted = true))
  await sim.until(() => hasStarted, 200_000)
  return pod
}

/** A service with kafkajs' default `fromBeginning`, and without rebalance listeners. */
export const createPod = (sim: Testbed, options?: ServiceOptions) =>
  sim.service({ fromBeginning: false, ...options }, rebalanceEvents)

export function startPod(
  sim: Testbed,
  run: RunOptions | ((pod: Service) => RunOptions) = {},
  options?: ServiceOptions,
) {
  const pod = createPod(sim, options)
  return launch(sim, pod, typeof run === 'function' ? run(pod) : run)
}

export const inPod = ({ process }: Service, call: () => unknown) =>
  new Promise(resolve => process.run(() => resolve(call())))

export const stop = (pod: Service) => inPod(pod, () => pod.consumer.disconnect())
