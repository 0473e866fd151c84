# Runs a Kafka broker, a producer and any number of consumers using this package. examples/README.md has a walkthrough.
#   docker compose up -d --scale consumer=3
# Needs Compose v2, or docker-compose 1.29.
services:
  kafka:
    image: ${KAFKA_IMAGE:-apache/kafka:4.3.1}
    hostname: kafka
    ports:
      - "127.0.0.1:${KAFKA_PORT:-9092}:9092"
    environment:
      KAFKA_NODE_ID: "1"
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: HOST://:9092,NETWORK://:19092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: HOST://127.0.0.1:${KAFKA_PORT:-9092},NETWORK://kafka:19092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,NETWORK:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: NETWORK
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: "1"
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: "1"
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: "1"
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
      # These three settings make the demo react sooner: a new group's first rebalance does not wait for more members,
      # and a killed broker can register again after 3 s.
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: "0"
      KAFKA_BROKER_SESSION_TIMEOUT_MS: "3000"
      KAFKA_BROKER_HEARTBEAT_INTERVAL_MS: "500"
      KAFKA_HEAP_OPTS: -Xms64m -Xmx256m
      # The log cleaner's buffer is 8 MB, because its default of 128 MB would take half of the heap.
      KAFKA_LOG_CLEANER_DEDUPE_BUFFER_SIZE: "8388608"
    healthcheck:
      test: ["CMD-SHELL", "bash -c '</dev/tcp/localhost/19092'"]
      interval: 2s
      timeout: 3s
      retries: 60

  topics:
    image: localhost/kafkajs-sticky-assignor-orders
    # `topics`, `producer` and `consumer` share one image, and only `topics` builds it. If several services built it,
    # Compose v2 would see a changed image at the next `up`, and would recreate the consumers.
    build:
      context: .
      args:
        NODE_IMAGE: ${NODE_IMAGE:-node:20-bookworm-slim}
    command: examples/orders/topics.js
    environment: &environment
      BROKERS: kafka:19092
      # The assignor: cooperative-sticky, sticky, range, roundrobin, or `kafkajs` for stock kafkajs' round robin.
      ASSIGNOR: ${ASSIGNOR:-cooperative-sticky}
      LOG_LEVEL: ${LOG_LEVEL:-info}
    depends_on:
      kafka:
        condition: service_healthy

  producer:
    image: localhost/kafkajs-sticky-assignor-orders
    command: examples/orders/producer.js
    init: true
    environment: *environment
    depends_on: &after-topics
      topics:
        condition: service_completed_successfully

  consumer:
    image: localhost/kafkajs-sticky-assignor-orders
    command: examples/orders/consumer.js
    init: true
    # How long a consumer has after SIGTERM to hand its partitions over and leave the group, before Docker kills it.
    stop_grace_period: 10s
    environment:
      <<: *environment
      METRICS_PORT: "9400"
      VERSION: ${VERSION:-1}
      # How long handOver() waits for a successor. `docker compose down` starts none, and takes this long.
      HAND_OVER_TIMEOUT_MS: "5000"
    depends_on: *after-topics

  # `docker compose --profile monitoring up -d` adds a dashboard of the consumers at http://127.0.0.1:3000.
  prometheus:
    image: ${PROMETHEUS_IMAGE:-prom/prometheus:v3.5.0}
    profiles: [monitoring]
    ports:
      - "127.0.0.1:${PROMETHEUS_PORT:-9090}:9090"
    volumes:
      - ./examples/monitoring/prometheus:/etc/prometheus:ro

  grafana:
    image: ${GRAFANA_IMAGE:-grafana/grafana:12.1.0}
    profiles: [monitoring]
    ports:
      - "127.0.0.1:${GRAFANA_PORT:-3000}:3000"
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/grafana/dashboards/dashboard.json
    volumes:
      - ./examples/monitoring/grafana/provisioning:/etc/grafana/provisioning:ro
      - ./examples/monitoring/grafana/dashboard.json:/var/lib/grafana/dashboards/dashboard.json:ro
    depends_on:
      - prometheus
