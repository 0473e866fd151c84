#!/usr/bin/env bash
# Builds a stand-in for an image that the tests and docker-compose.yml need, for a Debian machine that cannot reach a
# container registry. It is made of the machine's own programs, and is rebuilt only if its inputs have changed.
#
#   build.sh kafka IMAGE   for apache/kafka: a broker that KAFKA_* variables configure
#   build.sh node IMAGE    for node:24-bookworm-slim: the `node` on PATH, and an npm that installs package-lock.json offline
set -euo pipefail
cd "$(dirname "$0")/../.."
kind=$1 image=$2
label=kafkajs-sticky-assignor.content
key=$({ cat .ci/images/* test/support/kafka/pom.xml package-lock.json; node --version; } | sha256sum | cut -c1-16)
root=$(mktemp -d)
container=stand-in-$$
trap 'rm -rf "$root"; docker rm -f "$container" >/dev/null 2>&1' EXIT

# add SOURCE [PATH]: has the image contain a file or folder of this machine, by default at the same path.
add() {
  local link=$root${2:-$1}
  mkdir -p "$(dirname "$link")"
  ln -sfn "$(realpath "$1")" "$link"
}

# add_libraries FILE...: adds the system's shared libraries that these files load.
add_libraries() {
  for library in $(ldd "$@" | grep -oP '\s\K/(usr/)?lib(64)?/(?!jvm/)\S+' | sort -u); do add "$library"; done
}

# add_programs NAME...: adds programs from PATH.
add_programs() {
  for name in "$@"; do
    add "$(type -P "$name")" "/usr/bin/$name"
    add_libraries "$(type -P "$name")"
  done
}

# import_root OPTION...: makes the image of what was added, and of a shell.
import_root() {
  add_programs bash env
  add /bin/bash /bin/sh
  mkdir -p "$root/etc"
  install -d -m 1777 "$root/tmp"
  printf 'root:x:0:0::/root:/bin/sh\nnode:x:1000:1000::/tmp:/bin/sh\n' >"$root/etc/passwd"
  chmod 755 "$root"
  # The JDK's src.zip is a link to a file that is rarely installed.
  tar -C "$root" --dereference --exclude=src.zip -c . | docker import "$@" - "$image"
}

build_kafka() {
  local java
  java=$(dirname "$(dirname "$(realpath "$(type -P java)")")")
  for folder in bin conf lib; do add "$java/$folder" "/opt/java/$folder"; done
  add_libraries "$java"/lib/{server/libjvm,libzip}.so
  add "$(npx tsx -e "require('./test/support/kafka/java').fetchJars().then(console.log)")" /opt/kafka/libs
  add .ci/images/log4j2.yaml /etc/kafka/log4j2.yaml
  add .ci/images/run-kafka.sh /opt/kafka/run
  mkdir "$root/opt/kafka/config"
  import_root -c 'EXPOSE 9092' -c 'CMD ["/opt/kafka/run"]'

  # Run a broker once, and keep the classes that Java has loaded as class data sharing archives. They halve the CPU time
  # of every later start. The label is set only now, so that an interrupted build is not taken for up to date.
  docker run -d --name "$container" --network none --hostname localhost --tmpfs /tmp "$image" env ARCHIVE=ArchiveClassesAtExit \
    KAFKA_NODE_ID=1 KAFKA_PROCESS_ROLES=broker,controller KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9093 \
    KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER KAFKA_LISTENERS=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093 \
    KAFKA_JVM_PERFORMANCE_OPTS=-XX:TieredStopAtLevel=1 /opt/kafka/run
  grep -q 'Kafka Server started' <(timeout 600 docker logs -f "$container") || {
    # An image whose broker does not start must not be found later.
    docker logs "$container" >&2
    docker rmi -f "$image"
    exit 1
  }
  docker stop -t 120 "$container"
  docker commit -c "LABEL $label=$key" -c 'CMD ["/opt/kafka/run"]' "$container" "$image"
}

build_node() {
  add_programs node chmod chown chroot mkdir mount rmdir sleep umount
  add "$(dirname "$(realpath "$(type -P npm)")")/.." /opt/npm
  for name in npm npx; do
    printf '#!/bin/sh\nexec node /opt/npm/bin/%s-cli.js "$@"\n' "$name" | install /dev/stdin "$root/usr/bin/$name"
  done
  # The cache has the project's packages, because `npm ci` has run on this machine.
  node .ci/images/copy-npm-cache.mjs "$(npm config get cache)/_cacache" "$root/root/.npm/_cacache"
  import_root -c "LABEL $label=$key" -c "ENV npm_config_offline=true npm_config_registry=$(npm config get registry)"
}

[ "$(docker image inspect -f "{{index .Config.Labels \"$label\"}}" "$image" 2>/dev/null)" = "$key" ] || "build_$kind" >/dev/null
echo "$image is ready after $SECONDS s"
