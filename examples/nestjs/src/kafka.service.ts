import { hostname } from 'node:os'
import { Injectable, Logger } from '@nestjs/common'
import { ConfigService } from '@nestjs/config'
import { ServerKafka } from '@nestjs/microservices'
import { type Assignor, cooperativeStickyAssignor } from 'kafkajs-sticky-assignor'

const logger = new Logger('StickyAssignor')

/** Unlike ServerKafka, does not join the group after close(). */
class Server extends ServerKafka {
  private isStarting = false
  private isStopping = false

  override start(callback: () => void) {
    this.isStarting = true
    return super.start(callback).finally(() => (this.isStarting = false))
  }

  override bindEvents(consumer: Parameters<ServerKafka['bindEvents']>[0]) {
    const run: typeof consumer.run = config => {
      this.isStarting = false
      return this.isStopping ? this.close() : consumer.run(config)
    }
    return super.bindEvents({ ...consumer, run })
  }

  override async close() {
    this.isStopping = true
    if (!this.isStarting) await super.close()
  }
}

/** Creates Nest's Kafka server, and the assignor of the server's consumer. */
@Injectable()
export class KafkaService {
  readonly assignor: Assignor
  readonly server: ServerKafka

  constructor(config: ConfigService) {
    this.assignor = cooperativeStickyAssignor({
      // Nest's REBALANCING listener only sets a status, so the handlers need not pause for that listener.
      serviceKeepsUncommittedRecords: true,
      // The id of this deploy. Leave it unset in a Kubernetes Deployment, and in development.
      version: config.get<string>('DEPLOY_ID'),
      // For JSON logs. With Nest's default text logger, leave this option out.
      logger: {
        info: (fields, msg) => logger.log({ msg, ...fields }),
        warn: (fields, msg) => logger.warn({ msg, ...fields }),
        error: (fields, msg) => logger.error({ msg, ...fields }),
      },
    })
    this.server = new Server({
      client: {
        // The log lines name each process by its client id, and Nest's default id is the same for all processes.
        clientId: `${hostname()}-${process.pid}`,
        brokers: config.get<string>('BROKERS', '127.0.0.1:9092').split(','),
      },
      consumer: {
        // Nest appends "-server", so the broker knows this group as "orders-server".
        groupId: config.get<string>('GROUP_ID', 'orders'),
        partitionAssigners: [this.assignor],
      },
      // A new group starts at the oldest records, and so skips none.
      subscribe: { fromBeginning: true },
    })
  }
}
