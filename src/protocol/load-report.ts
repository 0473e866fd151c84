import { groupBy } from '../support/lists'
import type { Reader } from './reader'
import type { Writer } from './writer'

/** What a member with `weights: 'measured'` tells the leader. */
export interface LoadReport {
  /** The weights of the member's last assignment, as JSON. Most members get none. */
  readonly weights: string | null
  /** Whether the member has started this round because of its load. */
  readonly isOverloaded: boolean
  /** The partitions that it has measured for long enough. */
  readonly partitions: readonly PartitionLoad[]
}

export interface PartitionLoad {
  readonly topic: string
  readonly id: number
  /** The part of one handler's time that the arriving records need, from 0 to 1. */
  readonly share: number
  /** If records arrive at random, a `share` has the variance `share * grain`. Slow records make that large. */
  readonly grain: number
}

/** Both figures travel as an int16, in which this stands for 1. */
const scale = 30_000
const field = 'extension.load'

export function writeLoadReport(writer: Writer, { weights, isOverloaded, partitions }: LoadReport): void {
  writer.int16(Number(isOverloaded))
  writer.nullableString(weights)
  const byTopic = [...groupBy(partitions, ({ topic }) => topic)].map(([topic, partitions]) => ({ topic, partitions }))
  writer.byTopic(byTopic, ({ id, share, grain }) => {
    writer.int32(id)
    for (const figure of [share, grain]) writer.int16(Math.round(figure * scale))
  })
}

export function readLoadReport(reader: Reader): LoadReport {
  const figure = () => Math.max(0, reader.int16(field)) / scale
  const readTopic = (topic: string) =>
    reader.array(field, 8, () => ({ topic, id: reader.int32(field), share: figure(), grain: figure() }))
  return {
    isOverloaded: (reader.int16(field) & 1) !== 0,
    weights: reader.nullableString(field),
    partitions: reader
      .array(field, 6, () => readTopic(reader.string(field)))
      .flatMap(all => all.filter(({ id }) => id >= 0)),
  }
}
