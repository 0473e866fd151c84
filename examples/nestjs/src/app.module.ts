import { Module } from '@nestjs/common'
import { ConfigModule } from '@nestjs/config'
import { OrdersController } from './orders.controller.js'
import { Pool } from './pool.js'

@Module({
  imports: [ConfigModule.forRoot({ isGlobal: true })],
  controllers: [OrdersController],
  providers: [Pool],
})
export class AppModule {}
