/**
 * A jest environment that skips each test whose tools are missing. A test needs the tools of its project in
 * jest.config.js, and those that its own title or that of a `describe` around it names, as in "… (needs Docker)".
 */
import { TestEnvironment } from './jest-environment.cjs'
import { neededToolsIn, withMissingTools } from './titles'
import { isMissing, type Tool } from './tools'

/** A test of jest-circus, or with `children` a `describe` block. */
interface Entry {
  name: string
  mode?: string
  children?: Entry[]
}

export default class SkippingEnvironment extends TestEnvironment {
  private readonly projectTools: Tool[]

  constructor(...args: ConstructorParameters<typeof TestEnvironment>) {
    super(...args)
    this.projectTools = args[0].projectConfig.testEnvironmentOptions.tools as Tool[]
  }

  /** At `run_start`, no `beforeAll` has run yet, and jest leaves out those of a block whose tests are all skipped. */
  handleTestEvent(event: { name: string }, state: { rootDescribeBlock: Entry }): void {
    if (event.name === 'run_start') skipIfLacking(state.rootDescribeBlock, this.projectTools)
  }
}

function skipIfLacking(entry: Entry, inherited: Tool[]): void {
  const needed = [...inherited, ...neededToolsIn(entry.name)]
  const missing = needed.filter(isMissing)
  if (entry.children) for (const child of entry.children) skipIfLacking(child, needed)
  else if (missing.length > 0) Object.assign(entry, { mode: 'skip', name: withMissingTools(entry.name, missing) })
}
