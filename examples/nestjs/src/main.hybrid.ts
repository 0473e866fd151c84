// Starts the application as a hybrid application, which serves HTTP and consumes from Kafka.
import { NestFactory } from '@nestjs/core'
import { KafkaService } from './kafka.service.js'
import { RootModule } from './root.module.js'

async function bootstrap() {
  const app = await NestFactory.create(RootModule)
  app.connectMicroservice({ strategy: app.get(KafkaService).server })
  app.enableShutdownHooks()
  // Listen first, to run the onModuleInit hooks and to answer probes during a slow join.
  await app.listen(process.env.PORT ?? 3000)
  await app.startAllMicroservices()
}
void bootstrap()
