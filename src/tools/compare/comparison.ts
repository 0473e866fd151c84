import type { PartitionsByTopic } from '../../report/topics'
import type { Strategy } from '../kafka-sticky'
import { describeStep, describeTopic, type Group, partitionCount } from '../scenario/scenario'
import { type Cost, countsOf, type Outcome, running, type Simulation, sharesOf, sumOf } from '../scenario/simulate'

/** The result of running a scenario with several strategies, as `--format json` prints it. */
export interface Comparison {
  readonly steps: readonly ComparedStep[]
  /** For each strategy, how many partitions moved and how many paused, summed over all steps. */
  readonly totals: readonly (Cost & { readonly strategy: Strategy })[]
  /** A legend of the columns, printed below the tables. */
  readonly note: string
}

export interface ComparedStep {
  /** Step 0 is the start of the scenario. */
  readonly step: number
  /** What happens in this step, such as `c7 and c8 join`. For step 0, a description of the topics. */
  readonly what: string
  readonly consumers: number
  readonly partitions: number
  readonly results: readonly Result[]
}

interface Result extends Cost {
  readonly strategy: Strategy
  /** The number of partitions that each consumer has, in descending order. */
  readonly counts: readonly number[]
  /** The ids of the running consumers that got no partitions. */
  readonly idle: readonly string[]
  /** The rounds in this step: usually 1, or 2 under cooperative-sticky if a consumer must first revoke a partition. */
  readonly rebalances: number
  /** The partitions that each consumer has after this step, by consumer id and topic. */
  readonly assignment: Record<string, PartitionsByTopic>
}

const note = [
  'moved: partitions that changed owner. minimum: the fewest moves needed for the best balance.',
  'stopped: partitions whose consumption paused. A live group gets the same partition counts, but its random member ids',
  'decide which consumer gets which partitions.',
].join(' ')

export function compareStrategies({ scenario, groups, outcomes }: Simulation): Comparison {
  const strategies = [...outcomes.keys()]
  return {
    steps: groups.map((group, step) => ({
      step,
      what: step === 0 ? group.topics.map(describeTopic).join(', ') : describeStep(scenario.steps[step - 1]!),
      consumers: running(group).length,
      partitions: partitionCount(group),
      results: strategies.map(strategy => resultOf(group, outcomes.get(strategy)![step]!)),
    })),
    totals: strategies.map(strategy => ({ strategy, ...sumOf(outcomes.get(strategy)!) })),
    note,
  }
}

function resultOf(group: Group, { strategy, owners, moved, minimum, stopped, rounds }: Outcome): Result {
  const counts = countsOf(group, owners)
  return {
    strategy,
    counts: [...counts.values()].sort((a, b) => b - a),
    idle: [...counts.keys()].filter(id => counts.get(id) === 0),
    moved,
    minimum,
    stopped,
    rebalances: rounds.length,
    assignment: Object.fromEntries(sharesOf(group, owners)),
  }
}
