// The simulated brokers' request handlers, one per Kafka API. protocol.ts defines the fields of requests and responses.
import type { Broker } from './broker'
import type { Cluster } from './cluster'
import { type Context, fetch } from './fetch'
import { type ApiName, errors, type JoinResponse, noBytes, partitionsOf, type Request, requests } from './protocol'
import { type GroupMember, joinError, type SyncResponse } from './roster'

const stateNames = {
  empty: 'Empty',
  preparing: 'PreparingRebalance',
  completing: 'CompletingRebalance',
  stable: 'Stable',
}

const mapPartitions = <In, Out>(
  topics: { topic: string; partitions: In[] }[],
  map: (topic: string, partition: In) => Out,
) => topics.map(({ topic, partitions }) => ({ topic, partitions: partitions.map(partition => map(topic, partition)) }))
const coordinatorError = (cluster: Cluster, broker: Broker) =>
  cluster.groupError(broker) || (cluster.group.loading ? errors.loadInProgress : 0)

/** Each handler gets the decoded request and a context from connection.ts, and calls its `respond`, now or later. */
export const handlers: { [Name in ApiName]: (request: Request<Name>, context: Context<Name>) => void } = {
  ApiVersions(_, { cluster: { knowsEpochs, describesGroups, maxVersions }, respond }) {
    const lacking = [!knowsEpochs && requests.OffsetForLeaderEpoch.key, !describesGroups && requests.DescribeGroups.key]
    const apis = Object.entries(requests).map(([name, { key, version, max }]) => ({
      key,
      min: version,
      max: maxVersions[name as ApiName] ?? max,
    }))
    respond({ apis: apis.filter(({ key }) => !lacking.includes(key)) })
  },
  SaslHandshake: ({ mechanism }, { respond }) => respond({ mechanisms: [mechanism] }),

  SaslAuthenticate(_, { broker, cluster, link, log, respond }) {
    const isRotated = broker.lockouts.get(link.process) === 'password'
    const error = isRotated ? errors.saslAuthenticationFailed : cluster.refusals.authentication
    const message = error ? cluster.authenticationMessage : null
    log('', error)
    respond({ error, message, authBytes: noBytes, lifetimeMs: cluster.saslLifetime })
  },

  Metadata(request, { broker, cluster, log, respond }) {
    const { alive } = broker.image
    const leaders = cluster.clock.now < broker.emptyMetadataUntil ? new Map<string, number[]>() : broker.image.topics
    const names = request.topics ?? [...leaders.keys()]
    log(`${names.map(t => `${t} led by ${leaders.get(t) ?? 'nobody'}`).join('; ')}; brokers ${alive}`)
    const topics = names.map(topic => {
      const partitions = leaders.get(topic)?.map((leader, id) => {
        const replicas = cluster.partition(topic, id)?.replicas ?? [leader]
        const isr = replicas.filter(b => alive.includes(b))
        const offline = replicas.filter(b => !alive.includes(b))
        const error = alive.includes(leader) ? 0 : errors.leaderNotAvailable
        const epoch = broker.image.epochs.get(topic)?.[id]
        return { error, id, leader: error ? -1 : leader, epoch, replicas, isr, offline }
      })
      return { error: partitions ? 0 : errors.unknownTopicOrPartition, topic, partitions }
    })
    respond({ brokers: alive.map(id => cluster.broker(id)), clusterId: 'sim', controller: alive[0], topics })
  },

  ListOffsets(request, { broker, cluster, respond }) {
    const latest = request.readCommitted ? 'stable' : 'end'
    const topics = mapPartitions(request.topics, (topic, { partition, timestamp }) => {
      const error = cluster.leaderError(broker, topic, partition)
      const log = cluster.partition(topic, partition)!
      const offset = error ? -1 : Math.min(log[timestamp === -1 ? latest : 'start'], cluster.endAt(log, broker.id))
      return { partition, error, timestamp: -1, offset, ...(timestamp === -1 && cluster.distortLatest) }
    })
    respond({ topics })
  },

  OffsetForLeaderEpoch(request, { broker, cluster, log, respond }) {
    const topics = mapPartitions(request.topics, (topic, { partition, epoch }) => {
      const error = cluster.leaderError(broker, topic, partition)
      const end = error ? -1 : cluster.partition(topic, partition)!.endOfEpoch(epoch)
      log(`${topic}-${partition}: epoch ${epoch} ends at ${end}`, error)
      return { error, partition, epoch, end, ...cluster.distortEpochEnd }
    })
    respond({ topics })
  },

  Fetch: fetch,

  FindCoordinator(_, { broker: { image }, cluster, respond }) {
    if (image.alive.includes(image.coordinator)) respond({ coordinator: cluster.broker(image.coordinator) })
    else respond({ error: errors.coordinatorNotAvailable, coordinator: { id: -1, host: '', port: -1 } })
  },

  JoinGroup(request, { broker, cluster, clientId, log, respond }) {
    const { group } = cluster
    const { memberId, protocols } = request
    log(`as ${memberId || 'new'} with ${protocols.map(p => p.name)}`)
    const joined = (response: JoinResponse) => {
      log(`as ${response.memberId} generation ${response.generation}`, response.error)
      respond(response)
    }
    const error = coordinatorError(cluster, broker)
    if (error) joined(joinError(error, memberId))
    else if (cluster.refusals.join) joined(joinError(cluster.refusals.join, memberId || 'never-admitted'))
    else if (request.sessionTimeout < cluster.minSessionTimeout)
      joined(joinError(errors.invalidSessionTimeout, memberId))
    else group.join({ ...request, clientId }, joined)
  },

  SyncGroup(request, { broker, cluster, log, respond }) {
    const assignments = new Map(request.assignments.map(({ id, bytes }) => [id, bytes]))
    const synced = (response: SyncResponse) => {
      log(`generation ${request.generation}: ${partitionsOf(response.assignment).join(' ')}`, response.error)
      respond(response)
    }
    const error = cluster.groupError(broker)
    if (error) synced({ error, assignment: noBytes })
    else cluster.group.sync({ ...request, assignments }, synced)
  },

  Heartbeat(request, { broker, cluster, link, log, respond }) {
    const error = cluster.groupError(broker) || cluster.refusals.heartbeat || cluster.group.heartbeat(request)
    if (error) log(`generation ${request.generation}`, error)
    if (cluster.clock.now >= cluster.heartbeatsWaitUntil) respond({ error })
    else cluster.clock.at(cluster.heartbeatsWaitUntil, null, link.id, () => respond({ error }))
  },

  LeaveGroup(request, { broker, cluster, clientId, log, respond }) {
    const error = coordinatorError(cluster, broker)
    const asked = error ? [] : request.members
    const members = asked.map(member => ({ ...member, error: cluster.group.leave(member, clientId) }))
    log(members.map(m => m.memberId).join(' '), error || members[0]?.error)
    respond({ error, members })
  },

  DescribeGroups({ ids: [id = ''] }, { broker, cluster, log, respond }) {
    const { group } = cluster
    const error = coordinatorError(cluster, broker)
    const client = { clientId: 'client', host: '/' }
    const describe = (member: GroupMember) => ({ ...member, ...client, metadata: member.protocols[0]?.metadata })
    const [state, members] = error ? ['', []] : [stateNames[group.state], group.all.map(describe)]
    log(group.state, error)
    const description = { error, id, state, type: 'consumer', protocol: group.protocol ?? '', members }
    respond({ groups: [cluster.distortGroup?.(description) ?? description] })
  },

  OffsetCommit(request, { broker, cluster, link, log, respond }) {
    const { clock, group, random, refusals } = cluster
    const existing = request.topics.filter(t => cluster.topics.has(t.topic))
    const isTooLarge = existing.some(t =>
      t.partitions.some(p => (p.metadata?.length ?? 0) > group.offsets.maxMetadataBytes),
    )
    const refusal = refusals.commit || (isTooLarge ? errors.offsetMetadataTooLarge : 0)
    const error = coordinatorError(cluster, broker) || refusal || group.commit({ ...request, topics: existing })
    const offsets = request.topics.flatMap(t => t.partitions.map(p => `${t.topic}-${p.partition}@${p.offset}`))
    log(`generation ${request.generation}: ${offsets.join(' ')}`, error)
    const topics = mapPartitions(request.topics, (topic, { partition }) => ({
      partition,
      error: error || (cluster.topics.has(topic) ? 0 : errors.unknownTopicOrPartition),
    }))
    // Kafka responds only after writing the offsets to __consumer_offsets. A delay of 0.2 to 10 ms simulates that.
    const writtenAt = Math.max(clock.now, cluster.commitsWaitUntil) + random.logUniform(0.2, 10)
    clock.at(writtenAt, null, link.id, () => respond({ topics }))
  },

  OffsetFetch({ topics, requireStable }, { broker, cluster, link, log, respond }) {
    const { group, random, clock } = cluster
    const error = coordinatorError(cluster, broker)
    if (clock.now < group.offsets.incompleteUntil)
      topics = topics
        .map(({ topic, partitions }) => ({ topic, partitions: partitions.filter(() => random.chance(0.5)) }))
        .filter(t => t.partitions.length > 0)
    log(topics.map(t => `${t.topic} ${t.partitions}`).join(' '), error)
    const committed = (topic: string, partition: number) => {
      if (requireStable && cluster.isInTransaction(topic, partition))
        return { partition, offset: -1, metadata: '', error: errors.unstableOffsetCommit }
      const offset = group.offsets.get(`${topic}-${partition}`)
      group.offsets.onFetch?.({ topic, partition, offset }, link.process.name)
      return { partition, offset, metadata: group.offsets.metadataOf(`${topic}-${partition}`) }
    }
    respond({ error, topics: error ? [] : mapPartitions(topics, committed) })
  },

  InitProducerId: (_, { respond }) => respond({ producerId: 1 }),
  AddOffsetsToTxn: (_, { respond }) => respond({}),

  TxnOffsetCommit({ id, topics, generation = -1, memberId = '', instanceId = null }, { cluster, log, respond }) {
    const { transactions, group, refusals } = cluster
    const error = refusals.transaction || group.transactionError({ generation, memberId, instanceId })
    if (error) log(`generation ${generation}`, error)
    else transactions.set(id, [...(transactions.get(id) ?? []), ...topics])
    respond({ topics: mapPartitions(topics, (_, { partition }) => ({ partition, error })) })
  },

  EndTxn({ id, commits }, { cluster: { transactions, group }, log, respond }) {
    const topics = transactions.get(id) ?? []
    log(`${commits ? 'commits' : 'aborts'} ${JSON.stringify(topics)}`)
    if (commits) group.offsets.commitTransaction(topics, id)
    transactions.delete(id)
    respond({})
  },
}
