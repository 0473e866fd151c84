// The clock's event queue: a binary min-heap in an array.

export type Ordered = { time: number; tie: number; seq: number }

const before = (a: Ordered, b: Ordered) => a.time - b.time || a.tie - b.tie || a.seq - b.seq

export function push<T extends Ordered>(heap: T[], event: T) {
  let i = heap.length
  while (i > 0) {
    const up = (i - 1) >> 1
    if (before(heap[up]!, event) <= 0) break
    heap[i] = heap[up]!
    i = up
  }
  heap[i] = event
}

export function pop<T extends Ordered>(heap: T[]) {
  const top = heap[0]
  const last = heap.pop()
  if (!last || heap.length === 0) return top
  let i = 0
  for (;;) {
    let down = 2 * i + 1
    if (down >= heap.length) break
    if (down + 1 < heap.length && before(heap[down + 1]!, heap[down]!) < 0) down++
    if (before(heap[down]!, last) >= 0) break
    heap[i] = heap[down]!
    i = down
  }
  heap[i] = last
  return top
}
