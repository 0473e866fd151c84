/** One step around a method of kafkajs, as in middleware: `next` is the method as it was. */
export type Step<Method> = Method extends (...args: infer Args) => infer Result
  ? (next: (...args: Args) => Result, ...args: Args) => Result
  : never

type AnyMethod = (...args: unknown[]) => unknown

/** Replaces a method of one object by `step`, unless the object lacks that method. */
export function wrap<Target extends object, Name extends keyof Target>(
  target: Target,
  name: Name,
  step: Step<Target[Name]>,
): void {
  if (!target[name]) return
  const original = (target[name] as AnyMethod).bind(target)
  const wrapped = (step as AnyMethod).bind(undefined, original)
  // The number of parameters tells one of kafkajs' loggers from a service's wrapper around it.
  target[name] = Object.defineProperty(wrapped, 'length', { value: original.length }) as Target[Name]
}

/** Returns an object that shares the state of `target`, but has these properties in place of its own. */
export const viewOf = <Target extends object>(target: Target, changes: Partial<Target>): Target =>
  Object.assign(Object.create(target), changes)
