/** Reads test/cases/kafka-golden.jsonl: groups with the assignments that Kafka's Java assignors computed for them. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { PlanMember, TopicSpec } from '../types'
import { readClaim } from './notation'

/** Maps each member id to its partitions, written like `orders-3`. */
type Assignment = Record<string, string[]>

interface Row extends Record<'range' | 'roundrobin' | 'sticky', Assignment> {
  n: number
  kind: string
  partitions: Record<string, number>
  partitionRacks: Record<string, string[]> | null
  members: { id: string; topics: string[]; owned: string[]; generation: number; rack?: string; instance?: string }[]
}

export function goldenRows() {
  const lines = readFileSync(join(__dirname, '../../../test/cases/kafka-golden.jsonl'), 'utf8').trimEnd().split('\n')
  return lines.map(line => readRow(JSON.parse(line)))
}

function readRow({ n, kind, partitions, partitionRacks, members, range, roundrobin, sticky }: Row) {
  const specOf = (topic: string, count: number): TopicSpec =>
    partitionRacks ? Array.from({ length: count }, (_, id) => partitionRacks[`${topic}-${id}`]!) : count
  return {
    n,
    kind,
    topics: Object.fromEntries(Object.entries(partitions).map(([topic, count]) => [topic, specOf(topic, count)])),
    members: members.map(({ id, topics, owned, generation, instance, rack }): PlanMember => {
      return { memberId: id, topics, owned: owned.map(readClaim), generation, instanceId: instance, rackId: rack }
    }),
    answers: { range, roundrobin, sticky },
  }
}
