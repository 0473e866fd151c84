# `docker compose up` runs a Kafka broker, a producer and three consumers, and logs how many partitions move with this
# package and with kafkajs' default assigner. examples/orders/README.md has a walkthrough.
# `ASSIGNOR=plain docker compose up` shows the plain assigner instead of the cooperative one.
# Needs Compose v2 or newer, or docker-compose 1.29.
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
      # A new group's first rebalance does not wait for more members.
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: "0"
      # At the level INFO, the broker's lines would bury all others.
      KAFKA_LOG4J_LOGGERS: kafka=WARN,org.apache.kafka=WARN,state.change.logger=WARN
      KAFKA_HEAP_OPTS: -Xms64m -Xmx256m
      # The log cleaner's buffer is 8 MB, because its default of 128 MB would take half of the heap.
      KAFKA_LOG_CLEANER_DEDUPE_BUFFER_SIZE: "8388608"
    healthcheck:
      test: ["CMD-SHELL", "bash -c '</dev/tcp/localhost/19092'"]
      interval: 2s
      timeout: 3s
      retries: 60

  topics:
    <<: &orders-image
      image: localhost/kafkajs-sticky-assignor-orders
      pull_policy: never
    # Several services share this image, and only `topics` builds it. If they all built it, Compose v2 would see a
    # changed image at the next `up`, and would recreate the consumers.
    build:
      context: .
      args:
        NODE_IMAGE: ${NODE_IMAGE:-node:24-bookworm-slim}
    command: examples/orders/topics.js
    environment: &environment
      BROKERS: kafka:19092
      LOG_LEVEL: ${LOG_LEVEL:-info}
      # Both the consumers and the visitor, which `moves` starts, read this variable.
      ASSIGNOR: ${ASSIGNOR:-cooperative-sticky}
      # The warning is kafkajs' own, and harmless: see docs/troubleshooting.md.
      NODE_OPTIONS: --disable-warning=TimeoutNegativeWarning
    depends_on:
      kafka:
        condition: service_healthy

  producer:
    <<: *orders-image
    command: examples/orders/producer.js
    init: true
    environment: *environment
    depends_on: &after-topics
      topics:
        condition: service_completed_successfully

  consumer:
    <<: *orders-image
    command: examples/orders/side-by-side.js
    init: true
    deploy:
      replicas: 3
    restart: on-failure
    environment:
      <<: *environment
      METRICS_PORT: "9400"
      VERSION: ${VERSION:-1}
      # Longer than the restart of a container on a busy machine.
      SESSION_TIMEOUT_MS: "15000"
    depends_on: *after-topics

  moves:
    <<: *orders-image
    command: examples/orders/moves.js
    init: true
    environment: *environment
    depends_on: *after-topics

  # `docker compose up -d grafana` adds a dashboard of the consumers at http://127.0.0.1:3000.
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
