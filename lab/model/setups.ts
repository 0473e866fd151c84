import type { ToolStrategy } from '../../src/tools/strategies'

/** A way to configure the consumers. The page plays each scenario with each of them. */
export interface Setup {
  readonly name: string
  readonly strategy: ToolStrategy
  readonly subtitle: string
  readonly rule: string
  /** Why the strategy moves a partition that could have stayed. Undefined if the planner explains each such move. */
  readonly reason?: string
  /** Whether stopping consumers call `handOver()`, and new ones wait for them and warm up. */
  readonly handsOver?: boolean
}

const rules = {
  roundrobin:
    'Assigns all partitions in turn, in order of member ids, and ignores previous owners. kafkajs’ own assigner does the same if all subscriptions are equal.',
  range: 'Splits each topic separately into ranges, in order of member ids. Ignores previous owners.',
  'kafka-sticky': 'A model of Kafka’s sticky assignor, for equal subscriptions without racks.',
  sticky: 'Balance first, then as few moves as any plan of that balance can have, then topics spread evenly.',
  'cooperative-sticky':
    'The same plan as sticky, in two rounds: moving partitions are revoked first, and the others keep being consumed.',
}

const setup = (name: ToolStrategy, subtitle: string) => ({ name, strategy: name, subtitle, rule: rules[name] })

export const setups: readonly Setup[] = [
  {
    ...setup('roundrobin', 'kafkajs’ default'),
    reason: 'roundrobin deals all partitions out anew, whoever owned them',
  },
  { ...setup('range', 'Java’s default'), reason: 'range splits the topic anew, whoever owned its partitions' },
  setup('kafka-sticky', 'Java’s, modelled'),
  setup('sticky', 'this package, eager'),
  setup('cooperative-sticky', 'this package'),
  {
    name: 'hand-over',
    strategy: 'cooperative-sticky',
    handsOver: true,
    subtitle: 'this package, handOver()',
    rule: 'cooperative-sticky, but a new pod waits for an old one to stop, and an old pod consumes on until its successor has warmed up.',
  },
]
