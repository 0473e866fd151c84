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
  app.enableShutdownHooks()
  await app.listen()
}
void bootstrap()
