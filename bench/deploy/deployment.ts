/** A Kubernetes Deployment whose pods are the members of a group. This file also plays the kubelet for those pods. */
import { mkdirSync, readFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { GroupDriver } from '../../test/support/driver'
import { root } from '../../test/support/root'
import { createTopics } from '../../test/support/topics'
import { sleep, Unrecoverable, until } from '../../test/support/wait'
import { temporaryDirectory } from '../../test/support/watchdog'
import type { Api } from './control-plane'

const deployments = '/apis/apps/v1/namespaces/default/deployments'
const pods = '/api/v1/namespaces/default/pods'
/** The time from the creation of a pod to the start of its process, in which a real node would set up the container. */
const containerStartMs = 1000

interface PodSpec {
  terminationGracePeriodSeconds: number
  containers: [{ readinessProbe?: { periodSeconds: number } }]
}

interface Pod {
  metadata: { name: string; deletionTimestamp?: string }
  spec: PodSpec
}

export interface Rollout {
  /** The Deployment's `strategy.rollingUpdate`. Kubernetes' default is 25% for both limits. */
  rollingUpdate?: { maxSurge: number; maxUnavailable: number }
  /** Removes the manifest's readiness probe, so that a pod is ready as soon as its process runs. */
  withoutProbe?: boolean
  /** How long a deleted pod's preStop hook delays SIGTERM. */
  preStopMs?: number
  /** How long a pod takes to start once `roll()` has been called, as if it had to pull a new image. */
  startMs?: number
}

export class Deployment {
  /** The state of each pod that exists, by name. */
  private readonly pods = new Map<string, 'starting' | 'running' | 'terminating'>()
  private watch: IncomingMessage | undefined
  private failure: unknown
  private replicas = 0
  private isScalingIn = false
  private startMs = containerStartMs
  private readonly addedTopics: string[] = []
  /** Holds a directory for each pod, because real pods do not see each other's files. */
  private readonly directory = temporaryDirectory('pods')

  constructor(
    private readonly kubernetes: Api,
    readonly group: GroupDriver,
    private readonly rollout: Rollout,
    /** The command line of a pod. */
    private readonly command: string[],
  ) {}

  /** Creates the Deployment of examples/deployment.yaml, named after the group and with no pods yet. */
  async create(): Promise<void> {
    const { kubernetes } = this
    const { rollingUpdate, withoutProbe } = this.rollout
    // In a dry run the API server validates the file, and returns it as JSON.
    const manifest = readFileSync(join(root, 'examples/deployment.yaml'), 'utf8')
    const dryRun = `${deployments}?dryRun=All&fieldValidation=Strict`
    const example = await kubernetes.call<{ spec: { template: { spec: PodSpec } } }>('POST', dryRun, manifest)
    const labels = { app: this.group.groupId }
    // Kubernetes deletes a pod without a node at once, with no grace period.
    const spec = { ...example.spec.template.spec, nodeName: 'bench' }
    if (withoutProbe) delete spec.containers[0].readinessProbe
    this.watch = await kubernetes.send(
      'GET',
      `${pods}?watch=true&resourceVersion=0&timeoutSeconds=86400&labelSelector=app%3D${labels.app}`,
    )
    createInterface({ input: this.watch })
      .on('error', () => {})
      .on('line', line => {
        this.onChange(JSON.parse(line)).catch(error => (this.failure = error))
      })
    const template = { metadata: { labels }, spec }
    await kubernetes.call('POST', deployments, {
      metadata: { name: labels.app },
      spec: { ...example.spec, replicas: 0, selector: { matchLabels: labels }, strategy: { rollingUpdate }, template },
    })
  }

  async scale(replicas: number): Promise<void> {
    this.isScalingIn = replicas < this.replicas
    this.replicas = replicas
    await this.patch({ replicas })
    await this.settled([])
  }

  /** Replaces every pod, as `kubectl rollout restart` does. */
  async roll(): Promise<void> {
    const old = [...this.pods.keys()]
    this.startMs = this.rollout.startMs ?? containerStartMs
    await this.patch({ template: { metadata: { annotations: { revision: String(Date.now()) } } } })
    await this.settled(old)
  }

  /** Creates a topic without traffic, to which the pods subscribe that start from now on. Returns its name. */
  async addTopic(partitions: number): Promise<string> {
    const topic = `${this.group.groupId}-added-${this.addedTopics.length}`
    await createTopics(this.group.admin, { [topic]: partitions })
    this.addedTopics.push(topic)
    return topic
  }

  /** Kills the process of the youngest pod and deletes that pod, so that the ReplicaSet replaces it. */
  async killPod(): Promise<void> {
    const member = this.group.running.at(-1)!
    await member.kill()
    await this.remove(member.name)
    await this.settled([member.name])
  }

  /** Kills the process of the youngest pod, and starts it again in the same pod, as a kubelet does after a crash. */
  async restartContainer(): Promise<void> {
    const member = this.group.running.at(-1)!
    await member.kill()
    await sleep(containerStartMs)
    await this.startProcess(member.name)
    await this.settled([])
  }

  async close(): Promise<void> {
    this.watch?.destroy()
    this.pods.clear()
    await this.group.close()
  }

  /** Waits until the `old` pods are gone, the wanted number of pods runs, and these share the partitions evenly. */
  private async settled(old: string[]): Promise<void> {
    const isRolledOut = () => {
      if (this.failure) throw new Unrecoverable(String(this.failure))
      const all = [...this.pods]
      return all.length === this.replicas && all.every(([name, state]) => state === 'running' && !old.includes(name))
    }
    await until('that the new pods run', isRolledOut, { timeoutMs: 600_000, explain: () => this.group.describe() })
    await this.group.balanced({ everyMs: 200 })
  }

  private async onChange({ type, object: pod }: { type: string; object: Pod }): Promise<void> {
    if (type === 'ERROR') throw new Error(`the watch of the pods has failed: ${JSON.stringify(pod)}`)
    const { name, deletionTimestamp } = pod.metadata
    if (type === 'DELETED') this.pods.delete(name)
    else if (type === 'ADDED') await this.startPod(pod)
    else if (deletionTimestamp && this.pods.get(name) !== 'terminating') {
      this.pods.set(name, 'terminating')
      // Scaling in only prepares a run, and a hand-over would wait for a successor until its timeout.
      if (this.isScalingIn) await this.group.member(name).stop()
      const { preStopMs = 0 } = this.rollout
      await sleep(preStopMs)
      await this.group.member(name)?.terminate(pod.spec.terminationGracePeriodSeconds * 1000 - preStopMs)
      await this.remove(name)
    }
  }

  private async startPod({ metadata: { name }, spec }: Pod): Promise<void> {
    this.pods.set(name, 'starting')
    await sleep(this.startMs)
    if (this.pods.get(name) !== 'starting') return
    const member = await this.startProcess(name)
    if (this.pods.get(name) !== 'starting') return member.kill()
    this.pods.set(name, 'running')
    const { readinessProbe } = spec.containers[0]
    if (readinessProbe) {
      await until(`that ${name} has joined`, () => member.joins.length > 0 || !member.running)
      await sleep(readinessProbe.periodSeconds * 1000)
    }
    const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: new Date() }] }
    if (member.running) await this.kubernetes.call('PATCH', `${pods}/${name}/status`, { status })
  }

  private startProcess(name: string) {
    // The path of a socket is limited to about 100 bytes, so only the pod's random suffix is used.
    const stateDirectory = join(this.directory, name.slice(-5))
    mkdirSync(stateDirectory, { recursive: true })
    const command = ['env', `HOSTNAME=${name}`, 'KUBERNETES_SERVICE_HOST=127.0.0.1', ...this.command]
    const topics = [...Object.keys(this.group.options.topics), ...this.addedTopics]
    // A plain assigner keeps no state file, and refuses the option.
    const options = { ...this.group.options.options, ...(!this.group.options.defaultLoop && { stateDirectory }) }
    return this.group.addWith(name, { topics, options }, command)
  }

  private async remove(name: string): Promise<void> {
    // The pod can be gone already: deleting a pod without a grace period shows as a change first.
    await this.kubernetes.call('DELETE', `${pods}/${name}`, { gracePeriodSeconds: 0 }).catch(() => {})
  }

  private async patch(spec: object): Promise<void> {
    await this.kubernetes.call('PATCH', `${deployments}/${this.group.groupId}`, { spec })
  }
}
