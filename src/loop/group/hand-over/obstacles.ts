import { isInKubernetes } from '../../../options/defaults'
import type { Reporter } from '../../../report/reporter'
import type { HandOverResult } from '../../../report/status'

type Outcome = HandOverResult['outcome']

const causes: Partial<Record<Outcome, string>> = {
  'static-member': 'the consumer has a groupInstanceId',
  eager: 'the group does not rebalance cooperatively',
  'unsupported-leader': "the group's assignments come from another Kafka client, or from the broker",
  'unsupported-member':
    "the group has a member that runs kafkajs' loop, as with the emergency switch, and cannot take over",
  failing: 'a handler or onPartitionsAssigned keeps failing, so the partitions are better off elsewhere',
}

/** Says why `handOver()` has not waited, unless the service has turned hand-overs off or stopped the consumer. */
export function logObstacle(reporter: Pick<Reporter, 'log'>, outcome: Outcome): void {
  const because = 'handOver() does not wait for a successor, because'
  const cause = causes[outcome]
  if (cause) reporter.log('info', { event: 'hand-over-skipped', outcome, message: `${because} ${cause}` })
  if (outcome !== 'no-version') return
  // Only in Kubernetes does a user expect a default version.
  const advice = isInKubernetes()
    ? 'the host name gives no default version. If the pod has hostNetwork or hostname, set the variable HOSTNAME from metadata.name. In a StatefulSet or Job, do not call handOver(). In other cases, as when a Deployment has a name of over 51 characters, set the option "version" to an id of the deploy'
    : 'the consumer has no version. Outside Kubernetes, set the option "version" to an id of the deploy'
  reporter.log(isInKubernetes() ? 'warn' : 'info', { event: 'hand-over-no-version', message: `${because} ${advice}` })
}
