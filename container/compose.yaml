# Runs rfmd beside Kafka (docs/start/container.md). A single broker without authentication is only for trials.
services:
  kafka:
    image: docker.io/apache/kafka:4.3.1
    restart: unless-stopped
    environment:
      KAFKA_NODE_ID: "1"
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://localhost:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: "1"
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: "1"
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: "1"
      KAFKA_LOG_DIRS: /var/lib/kafka/data
      CLUSTER_ID: cmZtZC1jb21wb3NlLi4uLg
    volumes: ["kafka:/var/lib/kafka/data"]
    healthcheck: { test: "/opt/kafka/bin/kafka-topics.sh --bootstrap-server kafka:9092 --list", interval: 15s, retries: 10 }
  rfmd:
    image: rfmd
    pull_policy: never
    command: serve
    hostname: rfmd    # the instance's name: a new one would wait 45 s for the old one's partitions
    restart: unless-stopped
    stop_grace_period: 2m
    depends_on: { kafka: { condition: service_healthy } }
    ports: ["127.0.0.1:9470:9470"]
    volumes: ["rfmd:/data"]
volumes: { kafka: {}, rfmd: {} }
