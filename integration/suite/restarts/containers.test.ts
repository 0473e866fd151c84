/** Restarts in real containers, with the default `stateDirectory`. A test that waits for a session timeout fails. */
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, test } from '@jest/globals'
import { buildSync } from 'esbuild'
import { stableMembers, stableOwners } from '../../../test/support/broker-view'
import { compile } from '../../../test/support/compile'
import { Container } from '../../../test/support/kafka/container'
import { docker } from '../../../test/support/kafka/engine'
import { parseRecord } from '../../../test/support/program'
import { sharedAdmin, sharedKafka } from '../../../test/support/shared-kafka'
import { output } from '../../../test/support/system'
import { createTopics } from '../../../test/support/topics'
import { until } from '../../../test/support/wait'
import { temporaryDirectory } from '../../../test/support/watchdog'

const { network } = sharedKafka
const { NODE_IMAGE = '' } = process.env
/** A rootless engine may ignore a memory limit, and the leak would then fill the machine's memory. */
const limitsMemory = () => output('docker', ['info', '--format={{.MemoryLimit}}'])?.includes('true')
const testWithMemoryLimit = network && limitsMemory() ? test : test.skip

type HostConfig = { NetworkMode?: string; [setting: string]: unknown }

const nodeContainer = ({ NetworkMode = network!.name, ...hostConfig }: HostConfig) =>
  new Container(NODE_IMAGE, hostConfig).withLabels(network!.labels).withNetworkMode(NetworkMode).withUser('node')

/** Starts service.ts as the member `NAME` of the group that reads `TOPIC`. */
async function startService(environment: Record<string, string>, hostConfig: HostConfig = {}) {
  const source = join(temporaryDirectory('service'), 'service.cjs')
  const entryPoints = [compile('integration/suite/restarts/service.ts')]
  buildSync({ entryPoints, bundle: true, platform: 'node', logLevel: 'error', outfile: source })
  const started = await nodeContainer(hostConfig)
    .withCopyFilesToContainer([{ source, target: '/service.cjs', mode: 0o644 }])
    .withEnvironment({ BROKERS: network!.brokers.join(','), ...environment })
    .withEntrypoint(['node', '/service.cjs'])
    .start()
  return (await docker()).getContainer(started.getId())
}

type Service = Awaited<ReturnType<typeof startService>>

async function linesOf(service: Service, event: string) {
  const lines = String(await service.logs({ stdout: true })).split('\n')
  // Docker puts eight bytes before each line, which can contain a brace.
  return lines.map(line => parseRecord(line.slice(line.indexOf('{"')))).filter(record => record?.event === event)
}

/** Waits for a stable group of `size` in which all have partitions, and returns the members by their names. */
async function membersOf(topic: string, size: number) {
  await stableOwners(sharedAdmin, topic, size, [topic])
  return until('that the partitions are spread', async () => {
    const members = await stableMembers(sharedAdmin, topic, size)
    const isEven = members.every(({ assignment }) => assignment[topic]?.length === 6 / size)
    return isEven && Object.fromEntries(members.map(({ name, ...member }) => [name, member]))
  })
}

/** Waits for the first data of a stream, and closes it. */
async function firstOf(stream: NodeJS.ReadableStream) {
  for await (const data of stream) return data
  throw new Error('the stream has ended')
}

/** Waits until a state file in `directory` has the partitions of `member`, who writes it some time after SyncGroup. */
async function saved(service: Service, directory: string, member: { assignment: object }) {
  const Cmd = ['sh', '-c', `for file in ${directory}/*/*.note; do read -r text < $file; echo "$text"; done`]
  const partitions = JSON.stringify(Object.values(member.assignment)[0])
  await until('a state file with the partitions', async () => {
    const output = await (await service.exec({ Cmd, AttachStdout: true })).start({})
    return (await text(output)).includes(`"partitions":${partitions}`)
  })
}

const removeAll = (...containers: Service[]) => Promise.all(containers.map(each => each.remove({ force: true })))

testWithMemoryLimit(
  "after an out-of-memory kill, Docker's restart policy brings the partitions back (needs Docker)",
  async () => {
    const TOPIC = 'restart-docker'
    await createTopics(sharedAdmin, { [TOPIC]: 6 })
    const limits = { Memory: 2 ** 28, MemorySwap: 2 ** 28, RestartPolicy: { Name: 'on-failure' } }
    const [leaking, other] = await Promise.all([
      startService({ NAME: 'leaking', TOPIC }, limits),
      startService({ NAME: 'other', TOPIC }),
    ])
    const before = await membersOf(TOPIC, 2)

    await saved(leaking, '/tmp', before.leaking!)
    // `docker kill` would cancel the restart policy, whatever the signal.
    const events = await (await docker()).getEvents({ filters: { container: [leaking.id], event: ['oom'] } })
    const signal = await leaking.exec({ Cmd: ['sh', '-c', 'kill -USR2 1'] })
    await Promise.all([signal.start({}).then(output => output.resume()), firstOf(events)])
    const line = await until('a restart', async () => (await linesOf(leaking, 'member-died'))[0])
    const after = await membersOf(TOPIC, 2)

    expect(line).toMatchObject({ deadMember: before.leaking!.memberId, removed: 1, partitions: 3 })
    expect(after).toEqual({ ...before, leaking: { ...before.leaking, memberId: after.leaking!.memberId } })
    expect((await leaking.inspect()).RestartCount).toBe(1)
    await removeAll(leaking, other)
  },
)

test("a pod's new container replaces the killed one, and leaves a frozen one in the group (needs Docker)", async () => {
  const TOPIC = 'restart-pod'
  await createTopics(sharedAdmin, { [TOPIC]: 6 })
  // As in Kubernetes, an idle container holds what a pod's containers share: network, hostname, IPC and /dev/shm.
  const idle = ['node', '-e', 'setInterval(() => {}, 1e9)']
  const sandbox = await nodeContainer({ IpcMode: 'shareable' }).withEntrypoint(idle).start()
  const pod = `container:${sandbox.getId()}`
  const startInPod = (NAME: string) =>
    startService({ NAME, TOPIC, KUBERNETES_SERVICE_HOST: '10.0.0.1' }, { NetworkMode: pod, IpcMode: pod })
  const [first, sidecar] = await Promise.all([startInPod('app'), startInPod('sidecar')])
  const before = await membersOf(TOPIC, 2)

  await saved(first, '/dev/shm', before.app!)
  await sidecar.kill({ signal: 'SIGSTOP' })
  await removeAll(first)
  const second = await startInPod('app')
  const line = await until('a restart', async () => (await linesOf(second, 'member-died'))[0])
  await sidecar.kill({ signal: 'SIGCONT' })
  const after = await membersOf(TOPIC, 2)

  expect(line).toMatchObject({ deadMember: before.app!.memberId, removed: 1, partitions: 3 })
  expect(after).toEqual({ ...before, app: { ...before.app, memberId: after.app!.memberId } })
  await removeAll(second, sidecar)
  await sandbox.stop()
})
