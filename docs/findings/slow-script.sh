#!/usr/bin/env bash
# Shows that a master that is replaced during a slow script keeps the script's writes as a replica.
# Usage: slow-script.sh [SERVER [CASE [FIRST_PORT]]], for example: slow-script.sh valkey-server manual
# CASE is `automatic` (cluster-node-timeout 2000) or `manual` (CLUSTER FAILOVER, cluster-node-timeout 15000).
# Needs redis-cli. Runs four servers on the ports 7700 to 7703.
set -euo pipefail
server=${1:-valkey-server}
how=${2:-automatic}
first=${3:-7700}
folder=$(mktemp -d)
servers=()
trap 'kill -9 "${servers[@]}" 2>/dev/null; rm -rf "$folder"' EXIT

case $how in
  automatic) node_timeout=2000 ;;
  manual) node_timeout=15000 ;;
  *) echo "CASE must be automatic or manual" >&2 && exit 2 ;;
esac

cli() { redis-cli -p $((first + $1)) "${@:2}"; }
info() { cli "$1" info | tr -d '\r' | sed -n "s/^$2://p"; }
follows() { until [[ $(info "$1" master_link_status) == up ]]; do sleep 0.1; done; }
show() {
  for node in 0 3; do
    value=$(printf 'readonly\nget bar\n' | cli "$node" | tail -1)
    echo "  node $node: $(info "$node" role), offset $(info "$node" master_repl_offset), value '$value'"
  done
}

for node in {0..3}; do
  mkdir "$folder/$node"
  "$server" --port $((first + node)) --bind 127.0.0.1 --cluster-enabled yes --cluster-node-timeout "$node_timeout" \
    --repl-diskless-sync-delay 0 --save '' --dir "$folder/$node" --logfile log >/dev/null 2>&1 &
  servers+=($!)
  disown
done
sleep 1
# Node 0 has the key `bar`, and node 3 is its replica.
redis-cli --cluster create 127.0.0.1:$((first)) 127.0.0.1:$((first + 1)) 127.0.0.1:$((first + 2)) --cluster-yes >/dev/null
cli 0 cluster meet 127.0.0.1 $((first + 3)) >/dev/null
until [[ $(cli 3 cluster replicate "$(cli 0 cluster myid)") == OK ]]; do sleep 0.1; done
follows 3
sleep 3
printf 'set bar old\nwait 1 0\n' | cli 0 >/dev/null

# It ends 3 s after busy-reply-threshold, so the master learns of the failover while the script runs.
script="redis.call('set', KEYS[1], 'new')
  local function now() local time = redis.call('time') return time[1] + time[2] / 1e6 end
  local last = now() + 8
  while now() < last do end
  return 'OK'"
if [[ $how == manual ]]; then (sleep 5.5 && cli 3 cluster failover >/dev/null) & fi
echo "the script has set the value from 'old' to 'new', and answers: $(cli 0 eval "$script" 1 bar)"
follows 0
sleep 1
echo "after the failover (full resyncs: $(info 3 sync_full), partial resyncs: $(info 3 sync_partial_ok)):"
show

cli 0 cluster failover >/dev/null
follows 3
echo "after a failover back to node 0:"
show
