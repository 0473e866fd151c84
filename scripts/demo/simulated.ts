/**
 * A program that plays the demo on the simulated Kafka of test/simulation, with the real kafkajs and the built package.
 * A simulation has one group and one clock, so the two groups take turns.
 */
import type { LogEntry } from 'kafkajs'
import { quick } from '../../test/simulation/differential/helpers'
import { Testbed } from '../../test/simulation/differential/testbed'
import type { Assigner, Service } from '../../test/simulation/driver/service'
import { modulesOf } from '../../test/simulation/runner/execute'
import type { Holding } from '../../test/support/figures'
import { partitionKeys } from '../../test/support/ledger'
import { root } from '../../test/support/root'
import { runMain } from '../../test/support/run-main'
import { type Group, groupNames, type LogLine, type Outcome, partitions, play, steps } from './steps'
import { Table } from './table'

class SimulatedGroup implements Group {
  private readonly running = new Map<string, Service>()
  private readonly assignments: Holding[] = []
  private readonly lines: LogLine[] = []
  private readonly stopTraffic: () => void

  constructor(
    readonly name: string,
    private readonly sim: Testbed,
  ) {
    this.stopTraffic = sim.stream(50)
  }

  add(member: string, version: string) {
    const onLog = ({ log: { event, message } }: LogEntry) => this.lines.push({ member, event, message })
    const client = { clientId: member, logCreator: () => onLog }
    const service = this.sim.service({ ...quick, client, assignor: { version } })
    service.on('GROUP_JOIN', ({ memberAssignment }) =>
      this.assignments.push({ at: this.sim.now, member, partitions: partitionKeys(memberAssignment) }),
    )
    this.running.set(member, service)
    return this.sim.spawn(service, {}, member)
  }

  async kill(member: string) {
    this.sim.kill(this.running.get(member)!)
    this.running.delete(member)
  }

  async terminate(member: string) {
    const { assignor, consumer } = this.running.get(member)!
    await assignor?.handOver()
    await consumer.disconnect()
    this.running.delete(member)
  }

  settled() {
    const { group, modules } = this.sim
    const { MemberAssignment } = modules.kafkajs.AssignerProtocol
    const agreesWithBroker = (service: Service) => {
      const join = service.emitted('GROUP_JOIN').at(-1)
      const member = join && group.members.get(join.memberId)
      if (!member) return false
      const atBroker = MemberAssignment.decode(member.assignment)?.assignment ?? {}
      return String(partitionKeys(atBroker)) === String(partitionKeys(join.memberAssignment))
    }
    return this.until(
      'a stable group',
      () =>
        group.state === 'stable' &&
        group.members.size === this.running.size &&
        [...this.running.values()].every(agreesWithBroker) &&
        this.owners.size === partitions,
    )
  }

  async readers() {
    const { sim, running } = this
    const isBalanced = () =>
      [...running.values()].every(({ assigned }) => assigned.length === partitions / running.size)
    await this.until('a balanced group', isBalanced)
    // Each partition has to deliver one more record, which shows that its new owner reads it.
    const ends = sim.cluster.partitions.map(({ end }) => end)
    await this.until('that the backlog is handled', () => sim.committed.every((offset, id) => offset > ends[id]!))
    return this.owners
  }

  history() {
    return { assignments: [...this.assignments], lines: [...this.lines] }
  }

  async finish() {
    this.stopTraffic()
    await this.until('that every record is handled', () => this.sim.unhandled === 0)
    return { group: this.name, records: this.sim.sent, duplicates: this.sim.duplicates }
  }

  private get owners() {
    return new Map([...this.running].flatMap(([name, { assigned }]) => assigned.map(id => [`orders-${id}`, name])))
  }

  private async until(what: string, holds: () => boolean): Promise<void> {
    if (!Number.isFinite(await this.sim.timeUntil(holds)))
      throw new Error(`${this.name}: expected ${what}, but gave up`)
  }
}

async function playAll(group: Group) {
  const outcomes: Outcome[] = []
  for (const step of steps) outcomes.push(await play(step, group))
  return { outcomes, totals: await group.finish() }
}

function simulate(name: string, assigner: Assigner) {
  const sim = new Testbed({ partitions, initialDelay: 500 }, { seed: 1, assigner, modules: modulesOf(root) })
  return sim.run(playAll(new SimulatedGroup(name, sim)))
}

runMain(async () => {
  const table = new Table()
  table.printHeader('kafkajs and the package are real, and the times are virtual.')
  const groups = [await simulate(groupNames.stock, 'stock'), await simulate(groupNames.ours, 'cooperative')]
  for (const [i, { title }] of steps.entries()) {
    const ofStep = groups.map(({ outcomes }) => outcomes[i]!)
    table.printStep(title, ofStep)
  }
  for (const { totals } of groups) table.printTotals(totals)
  return 0
})
