// Counts the results of `verify`, and prints them at its end.
import { howToGet } from '../test/support/packages'
import { missingToolsIn } from '../test/support/titles'
import { findingOf, type Tool } from '../test/support/tools'
import { now, seconds } from '../test/support/wait'

interface JestReport {
  testResults: { name: string; message: string; assertionResults: { status: string; fullName: string }[] }[]
}

export class Summary {
  private readonly began = now()
  private readonly times: string[] = []
  private passed = 0
  private readonly failures: string[] = []
  private readonly skips: { name: string; missing: Tool[] }[] = []

  addTime(step: string, ms: number): void {
    this.times.push(`${seconds(ms).padStart(9)}  ${step}`)
  }

  addStep(name: string, exitStatus: number): void {
    if (exitStatus === 0) this.passed++
    else this.addFailure(`${name}: exit status ${exitStatus}`)
  }

  addFailure(text: string): void {
    this.failures.push(text)
  }

  addSkip(name: string, missing: Tool[]): void {
    this.skips.push({ name, missing })
  }

  addJestRun(project: string, exitStatus: number, { testResults }: JestReport): void {
    const failuresBefore = this.failures.length
    for (const { name, message, assertionResults } of testResults) {
      // A test file that fails to load has an error message but no test results, so the file counts as one failure.
      if (message && assertionResults.length === 0) this.addFailure(`${name}: cannot be run`)
      for (const { status, fullName } of assertionResults)
        if (status === 'passed') this.passed++
        else if (status === 'failed') this.addFailure(`${project}: ${fullName}`)
        else this.addSkip(`${project}: ${fullName}`, missingToolsIn(fullName))
    }
    if (exitStatus !== 0 && this.failures.length === failuresBefore) this.addStep(project, exitStatus)
  }

  /** Prints the summary, and returns the exit status. With `noSkips`, each skipped test counts as failed. */
  print(command: string, { noSkips }: { noSkips: boolean }): number {
    const { passed, failures, skips } = this
    console.log(`\n${this.times.join('\n')}\n${command} took ${seconds(now() - this.began)}\n`)
    const tools = new Set(skips.flatMap(({ missing }) => missing))
    for (const tool of tools) console.log(`skipped  ${this.describeMissing(tool)}`)
    for (const { name, missing } of skips) if (missing.length === 0) console.log(`skipped  ${name}`)
    if (skips.some(({ missing }) => missing.length > 1)) console.log('A test that lacks two tools counts for both.')
    if (tools.has('Kafka')) console.log('No test has used a real broker.')
    for (const text of failures) console.log(`FAILED   ${text}`)
    if (noSkips && skips.length > 0) console.log(`FAILED   ${tests(skips.length)} skipped, which --no-skips forbids`)
    const [failed, skipped] = noSkips ? [failures.length + skips.length, 0] : [failures.length, skips.length]
    console.log(`${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`)
    return failed > 0 ? 1 : 0
  }

  private describeMissing(tool: Tool): string {
    const cost = this.skips.filter(({ missing }) => missing.includes(tool)).length
    const { problem, remedy = howToGet(tool === 'Kafka' ? 'Java' : tool) } = findingOf(tool)
    return `${tests(cost)} for lack of ${tool} (${problem}). To get ${tool}, ${remedy}`
  }
}

const tests = (count: number) => `${count} ${count === 1 ? 'test' : 'tests'}`
