/** One step around a method of kafkajs, as in middleware: `next` runs the later steps, and then kafkajs' own method. */
export type Step<Method> = Method extends (...args: infer Args) => infer Result
  ? (next: (...args: Args) => Result, ...args: Args) => Result
  : never

type AnyMethod = (...args: unknown[]) => unknown

/** Replaces a method of one object by `steps`, of which the first is called first. Undefined steps are left out. */
export function wrap<Target extends object, Name extends keyof Target>(
  target: Target | undefined,
  name: Name,
  steps: readonly (Step<Target[Name]> | undefined)[],
): void {
  const present = steps.filter(Boolean) as AnyMethod[]
  if (present.length === 0 || !target?.[name]) return
  const original = (target[name] as AnyMethod).bind(target)
  const wrapped = present.reduceRight((next, step) => step.bind(undefined, next), original)
  // The number of parameters tells one of kafkajs' loggers from a service's wrapper around it.
  target[name] = Object.defineProperty(wrapped, 'length', { value: original.length }) as Target[Name]
}

/** Returns an object that shares the state of `target`, but has these properties in place of its own. */
export const viewOf = <Target extends object>(target: Target, changes: Partial<Target>): Target =>
  Object.assign(Object.create(target), changes)
