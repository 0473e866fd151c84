/** A child process that `npm run bench:scale` measures. It runs several consumers, all members of one large group. */
import type { Consumer } from 'kafkajs'
import { now } from '../../test/support/wait'
import { consumerOf, cpuSeconds, peakMegabytes, serve, type Target } from '../live/measured'

const consumers: Consumer[] = []
/** Each member's latest GROUP_JOIN event. */
const lastJoins = new Map<string, { name: string; at: number; partitions: string[] }>()
let crashes = 0
let stallMs = 0

/**
 * Notes the most CPU time that the main thread has used between two ticks of a timer. By the clock, a stall would mostly
 * be the wait for a core, which ten processes and a broker share.
 */
function watchStalls(): void {
  function threadMs() {
    const { user, system } = (process as unknown as { threadCpuUsage(): NodeJS.CpuUsage }).threadCpuUsage()
    return (user + system) / 1000
  }
  let before = threadMs()
  setInterval(() => {
    const after = threadMs()
    stallMs = Math.max(stallMs, after - before)
    before = after
  }, 10)
}
let isWatching = false

async function startMember(name: string, target: Target, topics: string[]): Promise<void> {
  const consumer = consumerOf({ ...target, clientId: name })
  consumers.push(consumer)
  consumer.on(consumer.events.CRASH, () => crashes++)
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
    const assignment = Object.entries(payload.memberAssignment)
    const partitions = assignment.flatMap(([topic, ids]) => ids.map(id => `${topic}-${id}`))
    lastJoins.set(name, { name, at: now(), partitions })
  })
  await consumer.connect()
  await consumer.subscribe({ topics })
  await consumer.run({ eachMessage: async () => {} })
}

const commands = {
  /**
   * Until `time`, every offset lookup fails with NOT_LEADER_OR_FOLLOWER, as while a broker creates the logs of new
   * partitions. The error is put into the decoded responses, because a real creation never takes equally long twice.
   */
  failLookupsUntil(time: number) {
    type Response = { responses: { partitions: { errorCode: number }[] }[] }
    const format: { decode(bytes: Buffer): Promise<Response> } =
      require('kafkajs/src/protocol/requests/listOffsets/v3/response')
    const { decode } = format
    format.decode = async bytes => {
      const response = await decode(bytes)
      if (now() < time) for (const each of response.responses.flatMap(topic => topic.partitions)) each.errorCode = 6
      return response
    }
  },
  async start({ names, topics, ...target }: Target & { names: string[]; topics: string[] }) {
    const started = names.map(name => startMember(name, target, topics))
    // Stalls are measured only from here on, so that loading kafkajs does not count as one.
    if (!isWatching) watchStalls()
    isWatching = true
    await Promise.all(started)
  },
  async leave() {
    await Promise.all(consumers.splice(0).map(consumer => consumer.disconnect()))
    lastJoins.clear()
  },
  heapMegabytes() {
    gc!()
    return process.memoryUsage().heapUsed / 2 ** 20
  },
  joins: () => [...lastJoins.values()],
  /** `stallMs` is the longest since the previous call. */
  usage() {
    const usage = { stallMs, megabytes: peakMegabytes(), cpuSeconds: cpuSeconds(), crashes }
    stallMs = 0
    return usage
  },
}
export type MembersCommands = typeof commands
serve(commands)
