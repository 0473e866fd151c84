'use strict'
// Watches the two groups of side-by-side.js, and prints how many partitions each change of their members has moved,
// and for how long a partition has paused. It asks the broker, and does not use this package. So that there is something
// to see, it first has a visitor join the three consumers and leave again.
const { fork } = require('node:child_process')
const { setTimeout: sleep } = require('node:timers/promises')
const { AssignerProtocol } = require('kafkajs')
const { groupId, kafka, logger, partitions, stockGroupId, topic } = require('./settings')

const admin = kafka.admin()

class Group {
  /** The client id of each partition's latest owner. */
  owners = new Map()
  /** The members, each with its number of partitions. Empty during a rebalance, and while a partition has no owner. */
  members = []
  /** The members when the last change ended, and the moves since then. */
  before = []
  moved = 0
  total = 0
  /** Each partition's committed offset, and since when it is that. Orders keep coming, so it grows unless it is paused. */
  commits = new Map()
  longestPauseMs = 0

  constructor(id) {
    this.id = id
  }

  async read() {
    const [{ state, members }] = (await admin.describeGroups([this.id])).groups
    const assigned = (state === 'Stable' ? members : []).map(({ memberId, clientId, memberAssignment }) => {
      const ids = AssignerProtocol.MemberAssignment.decode(memberAssignment)?.assignment[topic] ?? []
      for (const id of ids) {
        if (this.before.length > 0 && this.owners.get(id) !== clientId) this.moved++
        this.owners.set(id, clientId)
      }
      return { memberId, clientId, count: ids.length }
    })
    this.members = assigned.reduce((sum, { count }) => sum + count, 0) === partitions ? assigned : []
    await this.readCommits()
  }

  async readCommits() {
    const [committed] = await admin.fetchOffsets({ groupId: this.id, topics: [topic] })
    for (const { partition, offset } of committed.partitions) {
      const last = this.commits.get(partition)
      if (last?.offset === offset) this.longestPauseMs = Math.max(this.longestPauseMs, Date.now() - last.since)
      else this.commits.set(partition, { offset, since: Date.now() })
    }
  }

  get names() {
    return this.members.map(({ clientId }) => clientId).sort()
  }

  get hasChanged() {
    return (
      without(this.members, this.before, 'memberId').length + without(this.before, this.members, 'memberId').length > 0
    )
  }

  /** False during a deploy, while new members wait without partitions. */
  get isBalanced() {
    const counts = this.members.map(({ count }) => count)
    return Math.max(...counts) - Math.min(...counts) <= 1
  }

  describeChange() {
    const { before, members } = this
    const joined = without(members, before, 'clientId')
    const restarted = without(without(members, before, 'memberId'), joined, 'clientId')
    const causes = Object.entries({ joined, restarted, left: without(before, members, 'clientId') })
    const name = who => (who.length === 1 ? who[0].clientId : who.length)
    return causes.flatMap(([verb, who]) => (who.length > 0 ? `${name(who)} ${verb}` : [])).join(', ')
  }

  endChange() {
    this.total += this.moved
    this.moved = 0
    this.commits.clear()
    this.longestPauseMs = 0
    this.before = this.members
  }
}

const without = (members, others, key) => members.filter(member => !others.some(other => other[key] === member[key]))

const ours = new Group(groupId)
const stock = new Group(stockGroupId)
const both = [ours, stock]

/** Waits until both groups have changed, and are stable with the same consumers, and `isOver()` holds. */
async function change(isOver) {
  let waiting = ''
  for (; ; await sleep(200)) {
    try {
      for (const group of both) await group.read()
    } catch (error) {
      logger.warn(`The groups cannot be read: ${error.message}`)
      continue
    }
    const { names } = ours
    if (names.length === 0 || String(names) !== String(stock.names) || !both.every(group => group.hasChanged)) continue
    if (ours.isBalanced && isOver()) return
    const line = `${names.length} consumers: the new ones wait for the old ones to stop`
    if (!ours.isBalanced && line !== waiting) console.log((waiting = line))
  }
}

async function reportChange(isOver = () => true) {
  await change(isOver)
  const what = `${ours.members.length} consumers (${ours.describeChange()})`
  const moves = `this package moved ${ours.moved}, kafkajs' default ${stock.moved}`
  const pauses = both.map(({ longestPauseMs }) => `${Math.round(longestPauseMs / 1000)} s`).join(' and ')
  for (const group of both) group.endChange()
  console.log(`${what}: ${moves}; in total ${ours.total} and ${stock.total}; longest pause ${pauses}`)
}

async function main() {
  await admin.connect()
  await change(() => ours.members.length >= 3)
  for (const group of both) group.endChange()
  console.log(`${ours.members.length} consumers share ${partitions} partitions`)

  const env = { ...process.env, NAME: 'visitor', LOG_LEVEL: 'silent' }
  const visitor = fork(require.resolve('./side-by-side'), { env })
  await reportChange(() => ours.names.includes('visitor'))
  visitor.kill('SIGINT')
  for (;;) await reportChange()
}

main()
