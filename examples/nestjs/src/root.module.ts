import { Module, type OnModuleDestroy } from '@nestjs/common'
import { AppModule } from './app.module.js'
import { KafkaModule } from './kafka.module.js'
import { KafkaService } from './kafka.service.js'

// Nest 11 and newer shut the outermost module down first. Add no other import or provider here: they belong in
// AppModule, whose providers stay open until this hook has resolved.
@Module({ imports: [AppModule, KafkaModule] })
export class RootModule implements OnModuleDestroy {
  constructor(private readonly kafka: KafkaService) {}

  async onModuleDestroy() {
    await this.kafka.assignor.handOver()
    // Nest itself would stop the consumer only after all providers have closed.
    await this.kafka.server.close()
  }
}
