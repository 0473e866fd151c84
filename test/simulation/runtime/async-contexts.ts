// A run can end while an AsyncLocalStorage of one of its processes is in use. Before Node 24, each of those would slow
// down every promise of all later runs.
import { AsyncLocalStorage } from 'node:async_hooks'

const inUse = new Set<AsyncLocalStorage<unknown>>()

AsyncLocalStorage.prototype.run = new Proxy(AsyncLocalStorage.prototype.run, {
  apply(run, storage, values) {
    inUse.add(storage)
    return Reflect.apply(run, storage, values)
  },
})

export function endAsyncContexts(): void {
  for (const storage of inUse) storage.disable()
  inUse.clear()
}
