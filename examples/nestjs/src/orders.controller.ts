import { Controller, Get, Logger, Param, ParseIntPipe } from '@nestjs/common'
import { EventPattern, MessagePattern, Payload } from '@nestjs/microservices'
import { Pool } from './pool.js'

interface Order {
  order: number
}

@Controller('orders')
export class OrdersController {
  private readonly logger = new Logger(OrdersController.name)

  constructor(private readonly pool: Pool) {}

  @EventPattern('orders')
  async store(@Payload() { order }: Order) {
    await this.pool.query()
    this.logger.log(`Stored order ${order}`)
  }

  /** Answers the requests of client.ts. */
  @MessagePattern('orders.status')
  async status(@Payload() { order }: Order) {
    await this.pool.query()
    return { order, status: 'accepted' }
  }

  /** Only the hybrid application serves HTTP. */
  @Get(':order')
  statusOverHttp(@Param('order', ParseIntPipe) order: number) {
    return this.status({ order })
  }
}
