// Starts Kafka in a container, for group.test.js.
const { once } = require('node:events')
const { createServer } = require('node:net')
const { GenericContainer, Wait } = require('testcontainers')

async function freePort() {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address()
  await once(server.close(), 'close')
  return port
}

class KafkaContainer extends GenericContainer {
  // The broker has no password, and withExposedPorts() would publish its port on every address.
  withLocalPort(port) {
    this.hostConfig.PortBindings = { '9092/tcp': [{ HostIp: '127.0.0.1', HostPort: String(port) }] }
    return this
  }
}

exports.startBroker = async () => {
  // A broker tells its clients where to connect, so its port has to be known before it starts.
  const port = await freePort()
  const container = await new KafkaContainer(process.env.KAFKA_IMAGE ?? 'apache/kafka:4.3.1')
    .withLocalPort(port)
    .withLabels({ 'started-in': __dirname })
    .withEnvironment({
      KAFKA_NODE_ID: '1',
      KAFKA_PROCESS_ROLES: 'broker,controller',
      KAFKA_LISTENERS: 'HOST://:9092,BROKER://localhost:9093,CONTROLLER://localhost:9094',
      KAFKA_ADVERTISED_LISTENERS: `HOST://127.0.0.1:${port},BROKER://localhost:9093`,
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'HOST:PLAINTEXT,BROKER:PLAINTEXT,CONTROLLER:PLAINTEXT',
      KAFKA_INTER_BROKER_LISTENER_NAME: 'BROKER',
      KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
      KAFKA_CONTROLLER_QUORUM_VOTERS: '1@localhost:9094',
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1',
      // Without these two, a transaction finds no coordinator, because Kafka waits for more brokers.
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: '1',
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: '1',
      // The rest only makes the start quicker and smaller.
      KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: '1',
      KAFKA_TRANSACTION_STATE_LOG_NUM_PARTITIONS: '1',
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0',
      KAFKA_HEAP_OPTS: '-Xmx512m',
      KAFKA_JVM_PERFORMANCE_OPTS: '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC',
    })
    .withWaitStrategy(Wait.forLogMessage('Kafka Server started'))
    .withStartupTimeout(240_000)
    .start()
  return { address: `127.0.0.1:${port}`, stop: () => container.stop() }
}
