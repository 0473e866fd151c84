#!/usr/bin/env bash
# Starts Docker, unless a Docker daemon responds already. Needs root. The daemon keeps running after this script has
# ended, and logs to $ENGINE_LOG.
set -euo pipefail

ENGINE_LOG=${ENGINE_LOG:-/var/log/dockerd.log}

running_version() { timeout 10 docker version --format '{{.Server.Version}}' 2>/dev/null; }

# drop_stale_pid_file FILE PROGRAM: deletes the pid file unless the process it names runs PROGRAM. After a kill -9 the
# file stays behind, and its pid may belong to a zombie or an unrelated process. dockerd would take that process for a
# running dockerd or containerd, and fail to start. The executable is compared, because a zombie keeps its name.
drop_stale_pid_file() {
  local file=$1 program=$2
  [ -f "$file" ] || return 0
  case $(readlink "/proc/$(cat "$file")/exe") in
    */"$program" | */"$program (deleted)") ;;
    *) rm -f "$file" ;;
  esac
}

if version=$(running_version); then
  echo "engine: $version responds"
  exit 0
fi

for _ in 1 2 3; do
  drop_stale_pid_file /var/run/docker.pid dockerd
  drop_stale_pid_file /var/run/docker/containerd/containerd.pid containerd
  setsid nohup dockerd >"$ENGINE_LOG" 2>&1 </dev/null &
  daemon=$!
  for _ in $(seq 300); do
    if version=$(running_version); then
      echo "engine: $version started in $SECONDS s, log in $ENGINE_LOG"
      exit 0
    fi
    kill -0 "$daemon" 2>/dev/null || break
    sleep 0.2
  done
done
# dockerd's reason can be followed by other lines, such as those of iptables.
reason=$(grep -m 1 '^failed to ' "$ENGINE_LOG" || tail -n 1 "$ENGINE_LOG")
echo "$reason (log in $ENGINE_LOG)" >&2
exit 1
