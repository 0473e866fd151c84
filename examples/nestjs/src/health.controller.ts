import { Controller, Get, ServiceUnavailableException } from '@nestjs/common'
import { KafkaService } from './kafka.service.js'

/** Serves the readiness probe and the liveness probe of the hybrid application. */
@Controller()
export class HealthController {
  constructor(private readonly kafka: KafkaService) {}

  @Get('ready')
  ready() {
    const { ready, reason } = this.kafka.assignor.status()
    if (!ready) throw new ServiceUnavailableException(reason)
  }

  @Get('healthy')
  healthy() {
    const { healthy, reason } = this.kafka.assignor.status()
    if (!healthy) throw new ServiceUnavailableException(reason)
  }
}
