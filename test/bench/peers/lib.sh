# Sourced by the peers' scripts. Downloads, builds, logs and data go to $PEERS_HOME, never into the repository.
set -euo pipefail

PEERS_HOME=${PEERS_HOME:-${XDG_CACHE_HOME:-$HOME/.cache}/peers}
HERE=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
LOGS=$PEERS_HOME/logs
BIN=$PEERS_HOME/bin
# Duration of each small-file case, and size of the large file.
SECS=${SECS:-4}
MIB=${MIB:-1024}

mkdir -p "$LOGS" "$BIN"
# In the temporary directory, like Feitian's data, so that both use the same disk.
DATA=$(mktemp -d "${TMPDIR:-/tmp}/feitian-bench-peer-XXXXXX")
PIDS=()

# The data is thrown away, so the servers need no clean shutdown.
clean_up() {
  for pid in ${PIDS[@]+"${PIDS[@]}"}; do
    kill -9 "$pid" || true
    wait "$pid" || true
  done 2>/dev/null
  rm -rf "$DATA"
}
trap clean_up EXIT
trap 'exit 130' INT TERM

fail() {
  echo "$1" >&2
  exit 1
}

# start NAME COMMAND...: runs a server until the script exits.
start() {
  "${@:2}" >"$LOGS/$1.log" 2>&1 &
  PIDS+=($!)
}

is_open() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

# The ports are fixed. If one is taken, the load would go to somebody else's server.
require_free() {
  for port in "$@"; do
    if is_open "$port"; then fail "port $port is in use"; fi
  done
}

await_port() {
  for _ in $(seq 300); do
    if is_open "$1"; then return; fi
    sleep 0.2
  done
  fail "port $1 did not open; see $LOGS"
}
