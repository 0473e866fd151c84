#!/usr/bin/env bash
# Builds substitutes for the two images that the tests and docker-compose.yml need, for a machine that cannot reach a
# container registry. The images are made from the machine's own JDK, Maven, Node and busybox.
#
#   kafka   localhost/kafka:4.3.1   replaces apache/kafka:4.3.1, with the same entry point, KAFKA_* variables, user, volumes
#   node    localhost/node:20       replaces node:20-bookworm-slim; its npm installs from a copy of this machine's npm cache
#
# usage: build.sh [kafka|node]...   (default: both)
# An image is rebuilt only if its inputs have changed. The names start with localhost/, so that a substitute cannot be
# mistaken for an official image.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
project=$(cd "$here/../.." && pwd)
# shellcheck source=.ci/images/rootfs.sh
. "$here/rootfs.sh"

kafka_image=localhost/kafka:4.3.1
node_image=localhost/node:20
label=kafkajs-sticky-assignor.content
java_modules=java.base,java.desktop,java.logging,java.management,java.management.rmi,java.naming,java.rmi,java.security.jgss,java.security.sasl,java.sql,java.xml,jdk.crypto.ec,jdk.jcmd,jdk.management,jdk.management.agent,jdk.naming.dns,jdk.net,jdk.security.auth,jdk.unsupported,jdk.zipfs

say() { echo "images: $*"; }
fail() { echo "images: $*" >&2; exit 1; }
need() { command -v "$1" >/dev/null || fail "$1 is missing (Debian: apt-get install $2)"; }
is_made_from() { [ "$(docker image inspect -f "{{index .Config.Labels \"$label\"}}" "$1" 2>/dev/null)" = "$2" ]; }
content_of() { { cat "$@" "$here/build.sh" "$here/rootfs.sh"; busybox | head -1; } 2>&1; }

work=
container=
clean_up() {
  [ -z "$container" ] || docker rm -fv "$container" >/dev/null 2>&1 || true
  [ -z "$work" ] || rm -rf "$work"
}
trap clean_up EXIT

build_kafka() {
  need javac openjdk-17-jdk-headless
  need mvn maven
  local key root began=$SECONDS
  key=$({ content_of "$here"/kafka/*/* "$project"/test/support/kafka/{pom.xml,log4j2.yaml}; javac -version; } 2>&1 | sha256sum | cut -c1-16)
  if is_made_from "$kafka_image" "$key"; then say "$kafka_image is there"; return; fi
  say "building $kafka_image"
  work=$(mktemp -d)
  root=$work/root
  new_root "$root" appuser
  link_java "$root"
  mkdir -p "$root"/opt/kafka/{bin,libs,logs,config} "$root"/etc/kafka/{docker,secrets} "$root"/mnt/shared/config "$root"/var/lib/kafka/data
  cp "$(fetch_jars)"/*.jar "$root/opt/kafka/libs/"
  install -m 755 "$here"/kafka/bin/*.sh "$root/opt/kafka/bin/"
  install -m 755 "$here/kafka/bin/run" "$root/etc/kafka/docker/run"
  cp "$here"/kafka/config/{server.properties,tools-log4j2.yaml} "$project/test/support/kafka/log4j2.yaml" "$root/etc/kafka/docker/"
  cp "$root"/etc/kafka/docker/*.yaml "$root/opt/kafka/config/"
  chown -R 1000:1000 "$root"/{opt/kafka,etc/kafka,mnt/shared,var/lib/kafka}
  import_root "$root" "$kafka_image" \
    'ENV PATH=/opt/kafka/bin:/opt/java/bin:/usr/bin:/usr/sbin' 'ENV JAVA_HOME=/opt/java' 'ENV LANG=C.UTF-8' \
    'USER appuser' 'EXPOSE 9092' 'VOLUME /etc/kafka/secrets' 'VOLUME /mnt/shared/config' 'VOLUME /var/lib/kafka/data' \
    'CMD ["/etc/kafka/docker/run"]'
  add_class_archives "$key"
  rm -rf "$work"
  say "$kafka_image built in $((SECONDS - began)) s"
}

# link_java ROOT: creates a Java runtime in ROOT/opt/java that has only the Java modules that a broker needs.
link_java() {
  local root=$1 jdk
  jdk=$(dirname "$(dirname "$(readlink -f "$(command -v javac)")")")
  "$jdk/bin/jlink" --add-modules "$java_modules" --no-header-files --no-man-pages --strip-java-debug-attributes \
    --compress=0 --output "$root/opt/java"
  # Create the JDK's class data sharing archive, which makes the JVM start faster. jlink does not include one.
  "$root/opt/java/bin/java" -Xshare:dump >/dev/null
  copy_program "$root" "$root"/opt/java/lib/server/libjvm.so "$root"/opt/java/bin/java "$root"/opt/java/lib/lib{zip,net,nio,java,management}.so
  # copy_program was called for the system libraries that Java loads. It has also copied the Java files themselves, to their
  # temporary path below ROOT. Remove those needless copies.
  rm -rf "${root:?}${work:?}"
  ln -s /opt/java/bin/java "$root/usr/bin/java"
}

# Downloads Kafka's jars and prints their directory. test/support/kafka/java.ts uses the same cache.
fetch_jars() {
  local jars
  jars=$project/.cache/kafka/jars-$(sha256sum <"$project/test/support/kafka/pom.xml" | cut -c1-12)
  if [ ! -d "$jars" ]; then
    mvn -B -q -f "$project/test/support/kafka/pom.xml" org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies \
      -DincludeScope=runtime -DoutputDirectory="$jars.$$" >&2
    mv -T "$jars.$$" "$jars" 2>/dev/null || rm -rf "$jars.$$"
  fi
  echo "$jars"
}

# add_class_archives KEY: runs the storage setup and a broker once, and adds the Java classes that they load to the image as
# class data sharing archives (*.jsa). The archives halve the CPU time of every later broker start. KEY, the hash of the
# image's inputs, is set as a label only in this last step, so that an interrupted build is not taken for up to date.
add_class_archives() {
  # shellcheck disable=SC2016 # The script is in single quotes because the container's shell must expand its variables.
  container=$(docker run -d --network none --entrypoint bash "$kafka_image" -c '
    set -e
    export CLUSTER_ID=5L6g3nShT-eMCtK--X86sw
    cd /opt/kafka
    DUMP_CLASSES=/tmp/setup.jsa bin/kafka-run-class.sh kafka.docker.KafkaDockerWrapper setup \
      --default-configs-dir /etc/kafka/docker --mounted-configs-dir /mnt/shared/config --final-configs-dir config
    DUMP_CLASSES=/tmp/broker.jsa bin/kafka-server-start.sh config/server.properties >/tmp/broker.log 2>&1 &
    for _ in $(seq 600); do grep -q "Kafka Server started" /tmp/broker.log && break; sleep 0.1; done
    kill $!; wait $! || true
    ls /tmp/setup.jsa /tmp/broker.jsa || { cat /tmp/broker.log; exit 1; }')
  [ "$(docker wait "$container")" = 0 ] || { docker logs --tail 40 "$container" >&2; fail 'a broker of the image does not start'; }
  mkdir "$work/archives"
  docker cp "$container:/tmp/setup.jsa" "$work/archives/"
  docker cp "$container:/tmp/broker.jsa" "$work/archives/"
  docker rm -fv "$container" >/dev/null
  container=
  printf 'FROM %s\nCOPY --chown=1000:1000 *.jsa /opt/kafka/\nLABEL %s=%s\n' "$kafka_image" "$label" "$1" >"$work/archives/Dockerfile"
  DOCKER_BUILDKIT=0 docker build -q -t "$kafka_image" "$work/archives" >/dev/null 2>&1 || fail "docker build of $kafka_image failed"
}

# add_npm ROOT: copies npm and its cache, which has the project's packages since `npm ci` has run on this machine.
add_npm() {
  local root=$1
  mkdir -p "$root/usr/local/lib" "$root/root/.npm"
  cp -rL "$(dirname "$(readlink -f "$(type -P npm)")")/.." "$root/usr/local/lib/npm"
  ln -s ../lib/npm/bin/npm-cli.js "$root/usr/local/bin/npm"
  ln -s ../lib/npm/bin/npx-cli.js "$root/usr/local/bin/npx"
  cp -r "$(npm config get cache)/_cacache" "$root/root/.npm/"
}

build_node() {
  local key root node began=$SECONDS
  node=$(readlink -f "$(type -P node)")
  key=$({ content_of "$project/package-lock.json"; "$node" --version; } | sha256sum | cut -c1-16)
  if is_made_from "$node_image" "$key"; then say "$node_image is there"; return; fi
  say "building $node_image"
  work=$(mktemp -d)
  root=$work/root
  new_root "$root" node
  copy_program "$root" "$node"
  [ -e "$root/usr/local/bin/node" ] || ln -s "$node" "$root/usr/local/bin/node"
  add_npm "$root"
  import_root "$root" "$node_image" 'ENV npm_config_offline=true' "ENV npm_config_registry=$(npm config get registry)" \
    'ENV PATH=/usr/local/bin:/usr/bin:/usr/sbin' 'ENV LANG=C.UTF-8' \
    "ENV NODE_VERSION=$("$node" -p process.versions.node)" "LABEL $label=$key" 'CMD ["node"]'
  rm -rf "$work"
  say "$node_image built in $((SECONDS - began)) s"
}

need docker docker.io
docker info >/dev/null 2>&1 || fail 'no container engine responds (as root on Debian: .ci/engine/start.sh)'
if ! command -v busybox >/dev/null && [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; then
  say 'installing busybox-static, the shell and tools of the images'
  { apt-get install -yqq busybox-static || { apt-get update -qq && apt-get install -yqq busybox-static; }; } >/dev/null 2>&1
fi
need busybox busybox-static
[ $# -gt 0 ] || set -- kafka node
for what in "$@"; do
  case $what in
    kafka | node) "build_$what" ;;
    *) fail "there is no image $what" ;;
  esac
done
