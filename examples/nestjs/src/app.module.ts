import { Module } from '@nestjs/common'
import { ConfigModule } from '@nestjs/config'
import { HealthController } from './health.controller.js'
import { OrdersController } from './orders.controller.js'
import { Pool } from './pool.js'

@Module({
  imports: [ConfigModule.forRoot({ isGlobal: true })],
  controllers: [OrdersController, HealthController],
  providers: [Pool],
})
export class AppModule {}
