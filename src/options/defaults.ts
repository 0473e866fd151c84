import { hostname, platform, tmpdir } from 'node:os'
import { environment, isGranted } from '../support/permissions'
import type { AssignorOptions, ownLoopOptions } from '.'
import { instanceIdOf } from './validate'

export type MemberOptions = Readonly<ReturnType<typeof memberOptions>>

/** The default `timeoutMs` of `handOver()`. */
export const defaultHandOverMs = 8000
export const defaultTakeOverTimeoutMs = 20_000

/**
 * Kafka's default of 5 minutes, or `sessionTimeout` if that is longer, because stock kafkajs lets a handler run for a
 * whole session.
 */
export const defaultMaxPollIntervalMs = (sessionTimeout: number): number => Math.max(300_000, sessionTimeout)

/** Fills in the assignor's default options. `heartbeatInterval` and `sessionTimeout` come from `kafka.consumer()`. */
export const memberOptions = (
  options: Pick<AssignorOptions, (typeof ownLoopOptions)[number] | 'weights'>,
  { heartbeatInterval, sessionTimeout }: { heartbeatInterval: number; sessionTimeout: number },
) => ({
  instanceId: () => instanceIdOf(options),
  heartbeatIntervalMs: options.heartbeatIntervalMs ?? Math.min(1000, heartbeatInterval),
  maxPollIntervalMs: options.maxPollIntervalMs ?? defaultMaxPollIntervalMs(sessionTimeout),
  isMaxPollIntervalSet: options.maxPollIntervalMs !== undefined,
  drainTimeoutMs: options.drainTimeoutMs ?? 500,
  serviceKeepsUncommittedRecords: options.serviceKeepsUncommittedRecords ?? false,
  onStop: options.onStop ?? 'default',
  takeOverTimeoutMs: options.takeOverTimeoutMs ?? defaultTakeOverTimeoutMs,
  version: options.version ?? podVersion(),
  onWarmUp: options.onWarmUp,
  measuresLoad: options.weights === 'measured',
  stateDirectory: options.stateDirectory ?? defaultStateDirectory(),
})

/** The kubelet sets this variable in every container. */
export const isInKubernetes = (): boolean => Boolean(environment('KUBERNETES_SERVICE_HOST'))

/**
 * Returns a directory that outlives a restart. On a restart, Kubernetes replaces the container's files but keeps the
 * pod's /dev/shm. Docker does the opposite: it keeps the container's files, and empties /dev/shm. Returns false on
 * Windows, because crash recovery needs Unix socket files.
 */
export function defaultStateDirectory(): string | false {
  if (platform() === 'win32') return false
  if (isInKubernetes()) return '/dev/shm'
  // The temporary folder of macOS has so long a path that a socket in it fits only if the user id is short.
  return platform() !== 'darwin' && isGranted({ name: 'env' }) ? tmpdir() : '/tmp'
}

/**
 * Matches the name of a Deployment's pod, NAME-HASH-SUFFIX, and captures NAME-HASH, the name of its ReplicaSet. The
 * hash of the pod template is a 32-bit number whose digits are written as 4 to 9, b, c, d and f. The suffix has five
 * random characters.
 *
 * If the name would exceed 63 characters, Kubernetes cuts the part before the suffix to 58. The pattern requires at
 * least six characters of the hash to remain, because a shorter match could be a coincidence.
 */
const deploymentPod = /^(.+-[4-9bcdf]{6,10})(?:-|(?<=^.{58}))[a-z0-9]{5}$/

/** What `setHostnameAsFQDN` appends to a pod's name: .SUBDOMAIN.NAMESPACE.svc.DOMAIN. The name itself may have dots. */
const podDomain = /(?:\.[^.]+){2}\.svc(?:\..*)?$/

/**
 * Returns the default `version`: the ReplicaSet's name, taken from the pod's name. Null outside a Deployment. Some
 * images overwrite HOSTNAME with an address, so the system's host name is tried too.
 */
function podVersion(): string | null {
  if (!isInKubernetes()) return null
  const host = isGranted({ name: 'sys', kind: 'hostname' }) ? hostname() : ''
  const replicaSetOf = (name = '') => deploymentPod.exec(name.replace(podDomain, ''))?.[1]
  return replicaSetOf(environment('HOSTNAME')) ?? replicaSetOf(host) ?? null
}
