import { append, type Class, type NumberedGroup } from '../../input/numbered-group'
import { isOffRack, type Racks } from '../../input/racks'

/**
 * The sticky strategy's input: a table with partitions as rows and members as columns. Interchangeable partitions share
 * a row, and interchangeable members share a column, which keeps the table small. All steps use these terms:
 *
 * - A *row* is a set of interchangeable partitions, normally a whole topic. Rack-aware planning splits a topic into
 *   several rows: two partitions share a row if the same members have a replica of them in their rack.
 * - A *class* is a column: a set of members with the same subscription and, in rack-aware planning, the same rack.
 * - A *cell* is a pair of a class and a row. It exists only if the class subscribes to the row's topic.
 */
export interface Grid {
  /** All partition indexes, row after row, and ascending within a row. Row `r` starts at `partitions[start[r]]`. */
  readonly partitions: Int32Array
  readonly start: Int32Array
  /** For each row of partitions, the index of its topic in `NumberedGroup.topics`. */
  readonly topic: Int32Array
  /** For each class of interchangeable members, the ascending indexes of those members in `NumberedGroup.members`. */
  readonly members: readonly (readonly number[])[]
  /** For each class, its rack, as the index of the first member in that rack. 0 if racks do not count. */
  readonly rack: readonly number[]
  /** Class `c` has the cells `first[c]` to `first[c + 1] - 1`: one for each row that it subscribes to, in order. */
  readonly first: Int32Array
  /** For each cell, its row. */
  readonly row: Int32Array
  /** For each cell, 1 if the members of its class have a rack, and the partitions of its row have no replica there. */
  readonly offRack: Uint8Array
  /** The cells and their classes, row after row. Row `r` has the entries `start[r]` to `start[r + 1] - 1`. */
  readonly byRow: { readonly start: Int32Array; readonly cell: Int32Array; readonly class: Int32Array }
}

export function makeGrid(group: NumberedGroup, racks: Racks | undefined): Grid {
  const classes = racks ? group.classes.flatMap(each => splitByRack(each, racks)) : group.classes
  const rows = racks ? splitTopics(group, racks) : wholeTopics(group)
  const { partitions, start, topic, ofTopic } = rows
  const first = new Int32Array(classes.length + 1)
  classes.forEach(({ topics }, c) => {
    first[c + 1] = topics.reduce((rows, t) => rows + ofTopic[t + 1]! - ofTopic[t]!, first[c]!)
  })
  const row = new Int32Array(first.at(-1)!)
  const offRack = new Uint8Array(row.length)
  const members = classes.map(each => each.members)
  const rack = members.map(([m]) => (racks ? racks.rackOf.indexOf(racks.rackOf[m!]!) : 0))
  const offRackRows: Uint8Array[] = []
  classes.forEach(({ topics }, c) => {
    let cell = first[c]!
    const isRowOffRack = racks && (offRackRows[rack[c]!] ??= findOffRackRows(rows, racks, rack[c]!))
    for (let i = 0; i < topics.length; i++)
      for (let r = ofTopic[topics[i]!]!; r < ofTopic[topics[i]! + 1]!; r++, cell++) {
        row[cell] = r
        if (isRowOffRack) offRack[cell] = isRowOffRack[r]!
      }
  })
  return { partitions, start, topic, members, rack, first, row, offRack, byRow: listByRow(first, row, topic.length) }
}

const findOffRackRows = ({ partitions, start, topic }: Rows, racks: Racks, m: number) =>
  Uint8Array.from(topic, (_, r) => Number(isOffRack(racks, m, partitions[start[r]!]!)))

function listByRow(first: Int32Array, row: Int32Array, rows: number): Grid['byRow'] {
  // While the lists are filled, `start[r + 1]` is the next free entry of row `r`. It ends as the start of the next row.
  const start = new Int32Array(rows + 2)
  for (let i = 0; i < row.length; i++) start[row[i]! + 2]!++
  for (let r = 2; r < start.length; r++) start[r]! += start[r - 1]!
  const cell = new Int32Array(row.length)
  const classOf = new Int32Array(row.length)
  for (let i = 0, c = 0; i < row.length; i++) {
    while (i === first[c + 1]) c++
    const entry = start[row[i]! + 1]!++
    cell[entry] = i
    classOf[entry] = c
  }
  return { start, cell, class: classOf }
}

function splitByRack({ topics, members }: Class, { rackOf }: Racks): Class[] {
  const racks = [...new Set(members.map(m => rackOf[m]!))]
  return racks.map(rack => ({ topics, members: members.filter(m => rackOf[m] === rack) }))
}

interface Rows extends Pick<Grid, 'partitions' | 'start' | 'topic'> {
  /** The partitions of topic `t` are in the rows `ofTopic[t]` to `ofTopic[t + 1] - 1`. */
  readonly ofTopic: Int32Array
}

function wholeTopics({ start, topics }: NumberedGroup): Rows {
  const ofTopic = upTo(topics.length + 1)
  return { partitions: upTo(start.at(-1)!), start, topic: ofTopic.subarray(0, topics.length), ofTopic }
}

function upTo(end: number): Int32Array {
  const numbers = new Int32Array(end)
  for (let i = 0; i < end; i++) numbers[i] = i
  return numbers
}

function splitTopics({ topics, start }: NumberedGroup, { localRacksOf }: Racks): Rows {
  const rows: number[][] = []
  const topic: number[] = []
  const ofTopic = new Int32Array(topics.length + 1)
  for (let t = 0; t < topics.length; t++) {
    const alike = new Map<number, number[]>()
    for (let p = start[t]!; p < start[t + 1]!; p++) append(alike, localRacksOf[p]!, p)
    for (const row of alike.values()) topic[rows.push(row) - 1] = t
    ofTopic[t + 1] = rows.length
  }
  const starts = new Int32Array(rows.length + 1)
  for (let r = 0; r < rows.length; r++) starts[r + 1] = starts[r]! + rows[r]!.length
  return { partitions: Int32Array.from(rows.flat()), start: starts, topic: Int32Array.from(topic), ofTopic }
}
