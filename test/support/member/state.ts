import { type Assignment, partitionKeys } from '../ledger'
import { sleep } from '../wait'

/** Stands for the local state of a service, such as a cache. Each partition's state takes `loadMs` to load. */
export class State {
  private readonly loads = new Map<string, Promise<void>>()
  private owned: string[] = []

  constructor(private readonly loadMs: number) {}

  /** Resolves when the state of these partitions is there. Starts to load what is neither there nor being loaded. */
  load(partitions: Readonly<Record<string, readonly number[]>>): Promise<unknown> {
    const keys = partitionKeys(partitions)
    for (const key of keys) if (!this.loads.has(key)) this.loads.set(key, sleep(this.loadMs))
    return Promise.all(keys.map(key => this.loads.get(key)))
  }

  /** Starts to load the assigned partitions and drops those that another member has got, whose state is out of date. */
  assign(assignment: Assignment): void {
    const owned = partitionKeys(assignment)
    for (const key of this.owned) if (!owned.includes(key)) this.loads.delete(key)
    this.owned = owned
    void this.load(assignment)
  }
}
