// Starts a microservice in the short form: only the assignor is added, and there is no hand-over.
import { hostname } from 'node:os'
import { Module } from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import { type MicroserviceOptions, Transport } from '@nestjs/microservices'
import { cooperativeStickyAssignor } from 'kafkajs-sticky-assignor'
import { OrdersController } from './orders.controller.js'
import { Pool } from './pool.js'

// This stand-in pool closes in onModuleDestroy, so the last handler calls throw, and their records are delivered again.
@Module({ controllers: [OrdersController], providers: [Pool] })
class AppModule {}

async function bootstrap() {
  const app = await NestFactory.createMicroservice<MicroserviceOptions>(AppModule, {
    transport: Transport.KAFKA,
    options: {
      client: { clientId: hostname(), brokers: (process.env.BROKERS ?? '127.0.0.1:9092').split(',') },
      consumer: {
        groupId: 'orders',
        // Rebalance listeners must only observe: see the package's docs/guarantees.md#rebalance-listeners.
        partitionAssigners: [cooperativeStickyAssignor({ serviceKeepsUncommittedRecords: true })],
      },
      subscribe: { fromBeginning: true },
    },
  })
  app.enableShutdownHooks()
  await app.listen()
}
void bootstrap()
