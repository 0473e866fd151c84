/** Copies a message, so that a handler can change neither its fields nor its bytes. */
export function copyOf<Value>(value: Value): Value {
  if (Buffer.isBuffer(value)) return Buffer.allocUnsafeSlow(value.length).fill(value.length > 0 ? value : 0) as Value
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(copyOf) as Value
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, copyOf(each)])) as Value
}
