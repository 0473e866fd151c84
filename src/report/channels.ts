import { channel, tracingChannel } from 'node:diagnostics_channel'
import type { RebalanceReport } from './rebalance-report'

/** The context of the tracing channel `kafkajs-sticky-assignor:plan`, from which a tracer can build a span. */
interface PlanTrace {
  readonly groupId: string
  readonly strategy: string
  readonly members: number
}

/** A message on the diagnostics channel `kafkajs-sticky-assignor:state`. */
interface StateChange {
  readonly groupId: string
  readonly clientId: string
  /** The subject of the change: the string `member` for the member itself, or a partition name such as `orders-3`. */
  readonly what: string
  readonly state: string
}

const plans = tracingChannel<string, PlanTrace>('kafkajs-sticky-assignor:plan')
const states = channel('kafkajs-sticky-assignor:state')
const rebalances = channel('kafkajs-sticky-assignor:rebalance')

/** Calls `plan`, and publishes its start and end on the tracing channel `kafkajs-sticky-assignor:plan`. */
export const tracePlan = <Result>(trace: PlanTrace, plan: () => Promise<Result>): Promise<Result> =>
  plans.tracePromise(plan, trace)

export const publishRebalance = (report: RebalanceReport): void => rebalances.publish(report)

export const publishState = (change: StateChange): void => states.publish(change)
