// The report of `--compare`.
import { relative } from 'node:path'
import { root } from '../../support/root'
import type { ComparisonTask, Result, Task } from './tasks'

type Compared = Exclude<Task, ComparisonTask>

export class Comparison {
  private compared = 0
  private different = 0
  private notCompared = 0

  constructor(
    private readonly otherModule: string,
    /** The options of the command line that a task does not name. */
    private readonly options: { scenario?: string | undefined; set: string },
  ) {}

  /** Returns what there is to say about the run, if anything. */
  add(task: Compared, { difference }: Result): string | undefined {
    if (difference === undefined) {
      this.notCompared++
      return `NOT COMPARED ${this.selectionOf(task)}\n  the event loop is blocked with at least one of the builds`
    }
    this.compared++
    if (difference === null) return undefined
    this.different++
    return `DIFFERS ${this.selectionOf(task)}\n${difference}`
  }

  get failed() {
    return this.different > 0 || this.compared === 0
  }

  toString() {
    const rest = this.notCompared > 0 ? `, ${this.notCompared} more could not be compared` : ''
    return `${this.compared} runs compared with ${this.otherModule}: ${this.different} differ${rest}`
  }

  /** The options that run only this task. */
  private selectionOf(task: Compared): string {
    const seed = `--seed ${task.seed}`
    if ('steps' in task) {
      const { scenario = relative(root, `${__dirname}/../scenarios/${task.name}.json`), set } = this.options
      // A random scenario is named by its options.
      const source = task.name.startsWith('--') ? task.name : `--scenario ${quoted(scenario)}`
      return `${source} ${seed}${set === '{}' ? '' : ` --set ${quoted(set)}`}`
    }
    if (task.script) return `--script ${quoted(patternFor(task.script))} ${seed}`
    return `${task.calls ? '--calls' : '--differential'} ${seed}`
  }
}

const patternFor = (text: string) => `^${text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')}$`
export const quoted = (text: string) => `'${text.replaceAll("'", "'\\''")}'`
