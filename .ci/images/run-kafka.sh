#!/usr/bin/env bash
# The command of the stand-in Kafka image. As in the official one, KAFKA_* variables become broker properties, and the
# first start formats the storage.
set -euo pipefail
export CLUSTER_ID=5L6g3nShT-eMCtK--X86sw
config=/opt/kafka/config
read -ra options <<<"${KAFKA_HEAP_OPTS:--Xmx1G} ${KAFKA_JVM_PERFORMANCE_OPTS-}"
java=(/opt/java/bin/java "${options[@]}" -cp '/opt/kafka/libs/*')
# build.sh sets ARCHIVE, to have the class archives written instead of read.
archive=-XX:${ARCHIVE:-SharedArchiveFile}=/opt/kafka

[ -f /tmp/kafka-logs/meta.properties ] || "${java[@]}" "$archive/setup.jsa" \
  -Dlog4j2.configurationFile=/etc/kafka/log4j2.yaml kafka.docker.KafkaDockerWrapper setup \
  --default-configs-dir /etc/kafka --mounted-configs-dir /mnt/shared/config --final-configs-dir "$config"
exec "${java[@]}" "$archive/broker.jsa" -Dlog4j2.configurationFile="$config/log4j2.yaml" \
  kafka.Kafka "$config/server.properties"
