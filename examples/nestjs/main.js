// A NestJS microservice that consumes orders. Run it with: BROKERS=host:port VERSION=1 node main.js
// Nest's decorators are called as plain functions, so that this file runs without a compiler. In TypeScript, use @.
import 'reflect-metadata'
import { hostname } from 'node:os'
import { Controller, Module } from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import { Ctx, EventPattern, Payload, Transport } from '@nestjs/microservices'
import { cooperativeStickyAssignor } from 'kafkajs-sticky-assignor'

class Orders {
  // `order` is the record's value, which Nest has already parsed from JSON.
  handle(order, context) {
    console.log(`order ${order.order} of partition ${context.getPartition()}`)
  }
}
Controller()(Orders)
EventPattern('orders')(Orders.prototype, 'handle', Object.getOwnPropertyDescriptor(Orders.prototype, 'handle'))
Payload()(Orders.prototype, 'handle', 0)
Ctx()(Orders.prototype, 'handle', 1)

const assignor = cooperativeStickyAssignor({
  // Nest listens to REBALANCING, but only to set its status. Without this, all partitions would pause for that event.
  serviceKeepsUncommittedRecords: true,
  // Only for trying a hand-over by hand. In a Kubernetes Deployment, leave it unset: the pod's name has a better one.
  version: process.env.VERSION,
  onRebalance: ({ assigned }) => console.log('mine now', JSON.stringify(assigned)),
})

class App {
  // At a shutdown, Nest calls the root module's hook before those of the modules that it imports, so the handlers can
  // still use them. It disconnects the consumer afterwards.
  async onModuleDestroy() {
    await assignor.handOver()
  }
}
Module({ controllers: [Orders] })(App)

const app = await NestFactory.createMicroservice(App, {
  transport: Transport.KAFKA,
  options: {
    client: {
      // The log lines call each member by its client id. Nest's default is the same for all.
      clientId: `${hostname()}-${process.pid}`,
      brokers: (process.env.BROKERS ?? '127.0.0.1:9092').split(','),
    },
    consumer: {
      // Nest appends "-server" to this id, so the broker sees the group `nestjs-server`.
      groupId: 'nestjs',
      maxWaitTimeInMs: 500,
      partitionAssigners: [assignor],
    },
  },
})
app.enableShutdownHooks(['SIGTERM', 'SIGINT'])
await app.listen()
