// Starts the application as a microservice, without HTTP.
import { NestFactory } from '@nestjs/core'
import type { AsyncMicroserviceOptions } from '@nestjs/microservices'
import { KafkaService } from './kafka.service.js'
import { RootModule } from './root.module.js'

async function bootstrap() {
  const app = await NestFactory.createMicroservice<AsyncMicroserviceOptions>(RootModule, {
    inject: [KafkaService],
    useFactory: (kafka: KafkaService) => ({ strategy: kafka.server }),
  })
  // After a crash, `healthy` is false if kafkajs does not restart the consumer, or the broker has denied access.
  const { assignor, server } = app.get(KafkaService)
  server.status.subscribe(status => {
    if (status === 'crashed' && !assignor.status().healthy) process.exit(1)
  })
  app.enableShutdownHooks()
  await app.listen()
}
void bootstrap()
