// The report of `--against`: the services that are worse off, once for each cause.
import { worseThanRelease, worseThanStock } from '../differential/allowed'
import { causeOf, haveOneCause, type Worse } from '../differential/services/causes'
import type { Drawn } from '../differential/services/choices'
import { quoted } from './comparison'
import type { ComparisonTask, Result } from './tasks'

export class WorseServices {
  private services = 0
  private readonly reports: Worse[][] = []

  /** @param against 'stock', or the folder of another build */
  constructor(
    private readonly against: string,
    private readonly module?: string,
  ) {}

  /** A task knows the causes that were found before it was made. */
  task(seed: number, service?: Drawn): ComparisonTask {
    const { against } = this
    const admitted = against === 'stock' ? worseThanStock : worseThanRelease
    const reported = this.reports.flat().map(causeOf)
    return {
      name: `random services against ${against}`,
      seed,
      against,
      admitted,
      reported,
      ...(service && { service }),
    }
  }

  /** Returns what there is to say about the run. A further service with a known cause gets one line. */
  add({ seed }: ComparisonTask, { worse = [] }: Result): string[] {
    this.services++
    return worse.map(found => {
      const { against, module, reports } = this
      const service = quoted(JSON.stringify(found.service))
      let index = reports.findIndex(report => report.some(each => haveOneCause(each, found)))
      if (index < 0) index = reports.push([]) - 1
      if (reports[index]!.push(found) > 1) return `  like ${index + 1}, ${found.figure}: --service ${service}`
      const builds = `${module ? `--module ${quoted(module)} ` : ''}--against ${quoted(against)}`
      return [
        `WORSE ${index + 1}: ${found.figure}, found with --seed ${seed} after ${this.services} services`,
        `  npm run simulate -- ${builds} --service ${service}`,
        `  ${found.text}`,
      ].join('\n')
    })
  }

  get isUsed() {
    return this.services > 0
  }

  get failed() {
    return this.reports.length > 0
  }

  toString() {
    return `${this.services} services compared with ${this.against}: ${this.reports.length} causes make some worse`
  }
}
