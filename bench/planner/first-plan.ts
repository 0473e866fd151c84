// Plans the group whose `Shape` is the argument, in a process of its own, and prints a `FirstPlan`.
import { plan } from '../../src/planner'
import { requestOf } from '../../src/planner/testing/shapes'

export interface FirstPlan {
  readonly cpuMs: number
  readonly peakMB: number
  readonly limitReached: boolean
}

const request = requestOf(JSON.parse(process.argv[2]!))
const before = process.cpuUsage()
const { spread } = plan({ ...request, strategy: 'cooperative-sticky' }).report
const { user, system } = process.cpuUsage(before)
const result: FirstPlan = {
  cpuMs: (user + system) / 1000,
  peakMB: process.resourceUsage().maxRSS / 1024,
  limitReached: spread.limitReached === true,
}
console.log(JSON.stringify(result))
