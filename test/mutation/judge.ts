// Finds out which mutants the tests kill. A survivor has to pass every test that reaches it, and one suite for each
// survivor would take hours. So each test runs once, with all living mutants switched on, and only a failure is traced
// to single mutants (group testing). A mutant counts as killed only if the test fails with it alone, and passes without
// it. One mutant may hide another, which can lower the score but never raise it.
import { overlap, type Switchable } from './mutants'
import type { Test } from './tests'

/** The CPU time for a test whose own is not known yet. */
const limitSeconds = 10

export interface Verdicts {
  killed(mutant: Switchable, test: Test, failure: string): void
  /** Called with a test that fails without any mutant. */
  ignored(test: Test): void
}

export class Judge {
  readonly living: Set<Switchable>
  readonly reached = new Set<string>()
  /** For each test that has run: the mutants that it reaches, but has not been run against. */
  private readonly untested = new Map<Test, Switchable[]>()

  constructor(
    mutants: Switchable[],
    private readonly verdicts: Verdicts,
  ) {
    this.living = new Set(mutants)
  }

  /** The living mutants that `test` has yet to be run against. */
  dueFor(test: Test): Switchable[] {
    return (this.untested.get(test) ?? [...this.living]).filter(mutant => this.living.has(mutant))
  }

  /** Runs `test` against its due mutants. Of two in the same code only one can be active, so the other stays due. */
  async apply(test: Test): Promise<void> {
    const due = this.dueFor(test)
    const group: Switchable[] = []
    for (const mutant of due.toSorted(byInnermost)) if (!group.some(m => overlap(m, mutant))) group.push(mutant)
    if (group.length === 0) return
    this.untested.set(test, [])
    let { failure, reached } = await test.run(idsOf(group), { limitSeconds })
    if (failure) {
      const original = await test.run([], { limitSeconds: 30 * limitSeconds })
      if (original.failure) return this.verdicts.ignored(test)
      reached = original.reached
      const suspects = due.filter(mutant => group.includes(mutant) && reached.has(mutant.id))
      await this.trace(test, suspects, 3 + 3 * (original.seconds ?? 0))
    }
    for (const id of reached) this.reached.add(id)
    const postponed = due.filter(mutant => !group.includes(mutant) && reached.has(mutant.id))
    this.untested.set(test, postponed)
  }

  /** Kills those of the `suspects` with which `test` fails, by bisection. */
  private async trace(test: Test, suspects: Switchable[], limitSeconds: number): Promise<void> {
    const middle = suspects.length >> 1
    for (const all of [suspects.slice(0, middle), suspects.slice(middle)]) {
      const half = all.filter(mutant => this.living.has(mutant))
      if (half.length === 0 || !(await test.run(idsOf(half), { limitSeconds })).failure) continue
      if (half.length > 1) await this.trace(test, half, limitSeconds)
      else await this.confirm(test, half[0]!, limitSeconds)
    }
  }

  /** An earlier run may have damaged the state of its process, so a kill needs a failure in a new one. */
  private async confirm(test: Test, mutant: Switchable, limitSeconds: number): Promise<void> {
    const { failure } = await test.run([mutant.id], { limitSeconds, isolated: true })
    if (failure && this.living.delete(mutant)) this.verdicts.killed(mutant, test, failure)
  }
}

const idsOf = (mutants: Switchable[]) => mutants.map(({ id }) => id)
const sizeOf = ({ location: { start, end } }: Switchable) => 1000 * (end.line - start.line) + end.column - start.column
const byInnermost = (a: Switchable, b: Switchable) => sizeOf(a) - sizeOf(b)
