#!/usr/bin/env bash
# Shows that a replica that was disconnected for a moment does not know that a slot is moving.
# Usage: missed-setslot.sh [SERVER], for example: missed-setslot.sh valkey-server. Needs redis-cli, and the ports 7931 to
# 7934 and 17931 to 17934.
set -euo pipefail
server=${1:-valkey-server}
folder=$(mktemp -d)
ports=(7931 7932 7933 7934)

clean() {
  for port in "${ports[@]}"; do kill -KILL "$(cat "$folder/$port/pid" 2>/dev/null)" 2>/dev/null || true; done
  rm -rf "$folder"
}
trap clean EXIT
ask() { redis-cli -p "$@" 2>&1 | head -1; }
slot=449
key=k2

for port in "${ports[@]}"; do
  mkdir "$folder/$port"
  "$server" --port "$port" --cluster-enabled yes --save '' --repl-diskless-sync-delay 0 \
    --dir "$folder/$port" --pidfile "$folder/$port/pid" --logfile log --daemonize yes >/dev/null
  until [ "$(ask "$port" ping)" = PONG ]; do sleep 0.1; done
  ask "$port" cluster set-config-epoch $((port - 7930)) >/dev/null
done
ask 7931 cluster addslotsrange 0 5460 >/dev/null
ask 7932 cluster addslotsrange 5461 10922 >/dev/null
ask 7933 cluster addslotsrange 10923 16383 >/dev/null
for port in "${ports[@]:1}"; do ask "$port" cluster meet 127.0.0.1 7931 >/dev/null; done
source=$(ask 7931 cluster myid)
target=$(ask 7932 cluster myid)
until [ "$(ask 7934 cluster replicate "$target")" = OK ]; do sleep 0.1; done
sleep 8
ask 7931 set $key value >/dev/null

# The replica of the target loses its connection while the slot is opened. CONNECTED=1 leaves this out.
if [ -z "${CONNECTED:-}" ]; then
  kill -STOP "$(cat "$folder/7934/pid")"
  ask 7932 client kill type replica >/dev/null
fi
ask 7932 cluster setslot $slot importing "$source" >/dev/null
kill -CONT "$(cat "$folder/7934/pid")"
ask 7931 cluster setslot $slot migrating "$target" >/dev/null
ask 7931 migrate 127.0.0.1 7932 $key 0 1000 >/dev/null
until [ "$(ask 7934 dbsize)" = 1 ]; do sleep 0.1; done

ask 7934 cluster failover >/dev/null
until [ "$(ask 7934 role)" = master ]; do sleep 0.1; done
sleep 2
echo "7934 replaced 7932 and has $(ask 7934 dbsize) of 1 keys"
echo "  7931 about the key: $(ask 7931 get $key)"
echo "  7934 after ASKING: $(printf 'asking\nget %s\n' $key | redis-cli -p 7934 | sed -n 2p)"
