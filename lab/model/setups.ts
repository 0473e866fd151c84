import { kafkajsReason } from '../../src/tools/kafkajs-round-robin'
import type { Way } from '../../src/tools/scenario/play'

/** The page plays each scenario with each of these. */
export interface Setup extends Way {
  readonly name: string
  readonly subtitle: string
  readonly rule: string
  /** Why the strategy moves a partition that could have stayed. Undefined if the planner explains each such move. */
  readonly reason?: string
}

const rules = {
  kafkajs:
    'Deals out the partitions of the leader’s topics in turn, in order of member ids. Ignores previous owners, and what the others subscribe to. Here the oldest consumer leads.',
  range: 'Splits each topic separately into ranges, in order of member ids. Ignores previous owners.',
  'kafka-sticky': 'A model of Kafka’s sticky assignor, for equal subscriptions without racks.',
  sticky:
    'Balance first. Then each topic spread evenly, if all subscriptions are equal. Then racks. Then as few moves as any such plan can have. With weights, it balances loads instead, and moves a partition only for a clear gain, but may miss the plan with the fewest moves.',
  'cooperative-sticky':
    'The same goals as sticky, in two rounds: moving partitions are revoked first, and the others keep being consumed. Each round makes a plan, so the result can differ from that of sticky.',
}

const setup = (name: keyof typeof rules, subtitle: string) => ({ name, strategy: name, subtitle, rule: rules[name] })

export const setups: readonly Setup[] = [
  { ...setup('kafkajs', 'default round robin'), reason: kafkajsReason },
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
