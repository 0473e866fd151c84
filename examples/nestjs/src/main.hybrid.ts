// Starts the application as a hybrid application, which serves HTTP and consumes from Kafka.
import { NestFactory } from '@nestjs/core'
import { KafkaService } from './kafka.service.js'
import { RootModule } from './root.module.js'

async function bootstrap() {
  const app = await NestFactory.create(RootModule)
  app.connectMicroservice({ strategy: app.get(KafkaService).server })
  app.enableShutdownHooks()
  // Runs the providers' onModuleInit hooks before the first record is handled.
  await app.init()
  await app.startAllMicroservices()
  await app.listen(process.env.PORT ?? 3000)
}
void bootstrap()
