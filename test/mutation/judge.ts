// Finds out which mutants the tests kill. A survivor has to pass every test that reaches it, and one suite for each
// survivor would take hours. So each test runs once, with all living mutants switched on, and only a failure is traced
// to single mutants (group testing). A mutant counts as killed only if the test fails with it alone, and passes without
// it. One mutant may hide another, which can lower the score but never raise it.
import { overlap, type Switchable } from './mutants'
import type { Test } from './tests'

/** The CPU time for a test whose own is not known yet. */
const limitSeconds = 30

export class Judge {
  readonly living: Set<Switchable>
  readonly reached = new Set<string>()

  constructor(
    mutants: Switchable[],
    private readonly onKill: (mutant: Switchable, test: Test, failure: string) => void,
  ) {
    this.living = new Set(mutants)
  }

  /** Runs `test` against the living mutants. Returns false if it fails even without them. */
  async apply(test: Test): Promise<boolean> {
    for (let waiting = [...this.living]; waiting.length > 0; ) {
      // Of two mutants of the same code only one can be active, so the other waits for a further run.
      const group: Switchable[] = []
      for (const mutant of waiting.toSorted(byInnermost)) if (!group.some(m => overlap(m, mutant))) group.push(mutant)
      let { failure, reached } = await test.run(idsOf(group), { limitSeconds })
      if (failure) {
        const original = await test.run([], { limitSeconds: 10 * limitSeconds })
        if (original.failure) return false
        reached = original.reached
        const suspects = group.filter(({ id }) => reached.has(id))
        await this.trace(test, suspects, 3 + 5 * (original.seconds ?? 0))
      }
      for (const id of reached) this.reached.add(id)
      waiting = waiting.filter(mutant => !group.includes(mutant) && reached.has(mutant.id))
    }
    return true
  }

  /** Kills those of the `suspects` with which `test` fails, by bisection. */
  private async trace(test: Test, suspects: Switchable[], limitSeconds: number): Promise<void> {
    if (suspects.length === 1) {
      const { failure } = await test.run(idsOf(suspects), { limitSeconds, isolated: true })
      if (failure && this.living.delete(suspects[0]!)) this.onKill(suspects[0]!, test, failure)
      return
    }
    const middle = suspects.length >> 1
    for (const half of middle > 0 ? [suspects.slice(0, middle), suspects.slice(middle)] : [])
      if ((await test.run(idsOf(half), { limitSeconds })).failure) await this.trace(test, half, limitSeconds)
  }
}

const idsOf = (mutants: Switchable[]) => mutants.map(({ id }) => id)
const sizeOf = ({ location: { start, end } }: Switchable) => 1000 * (end.line - start.line) + end.column - start.column
const byInnermost = (a: Switchable, b: Switchable) => sizeOf(a) - sizeOf(b)
