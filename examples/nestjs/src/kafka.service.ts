import { hostname } from 'node:os'
import { Injectable, Logger } from '@nestjs/common'
import { ConfigService } from '@nestjs/config'
import { ServerKafka } from '@nestjs/microservices'
import { type Assignor, cooperativeStickyAssignor } from 'kafkajs-sticky-assignor'

const logger = new Logger('StickyAssignor')

/** Creates Nest's Kafka server, and the assignor of the server's consumer. */
@Injectable()
export class KafkaService {
  readonly assignor: Assignor
  readonly server: ServerKafka

  constructor(config: ConfigService) {
    this.assignor = cooperativeStickyAssignor({
      // Rebalance listeners and subscribers of server.status must only observe rebalances. See the package's
      // docs/guarantees.md#rebalance-listeners.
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
    this.server = new ServerKafka({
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
