import { setTimeout } from 'node:timers/promises'
import { Injectable, Logger, type OnModuleDestroy } from '@nestjs/common'

/** Stands for a database pool. Like a real pool, it refuses queries as soon as it begins to close. */
@Injectable()
export class Pool implements OnModuleDestroy {
  private readonly logger = new Logger(Pool.name)
  private isOpen = true

  async query(): Promise<void> {
    if (!this.isOpen) throw new Error('Cannot use the pool after its end')
    await setTimeout(5)
  }

  async onModuleDestroy() {
    this.isOpen = false
    await setTimeout(200)
    this.logger.log('The pool has closed')
  }
}
