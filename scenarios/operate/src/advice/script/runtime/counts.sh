# ---- Conditions that count the keys in slots. ----

# tally SLOTS: sets $keys, and $total to the keys in all slots. redis-cli waits
# for each reply, and a transaction with a question for each slot takes so much
# memory that a cache evicts keys. So the node counts in a script that only
# reads. Valkey 9 counts only in the selected database.
tally() {
  for evaluate in EVAL_RO EVAL; do
    ask $evaluate 'local keys, total = 0, 0
      local keyspace = redis.call("INFO", "keyspace")
      for db, size in keyspace:gmatch("db(%d+):keys=(%d+)") do
        if db ~= "0" then redis.call("SELECT", db) end
        total = total + size
        for _, range in ipairs(ARGV) do
          for slot = range:match("^%d+"), range:match("%d+$") do
            keys = keys + redis.call("CLUSTER", "COUNTKEYSINSLOT", slot)
          end
        end
      end
      return string.format("%.0f %.0f", keys, total)' 0 "$@"
    found '^ERR unknown command' || break
  done
  if ! found '^[0-9]+ [0-9]+$'; then
    found '^(ERR|NOPERM|MASTERDOWN)' || return 2
    tally_slowly "$@" || return 2
  fi
  keys=${reply% *} total=${reply#* }
  info
}
# For a node that refuses scripts, as a replica that serves no stale data does.
# Each slot takes a round trip.
tally_slowly() {
  read_copy || return
  reply=$(printf '%s\n' "$reply" | sed -n 's/^db\([0-9]*\):.*/\1/p')
  asked=$(for db in $reply; do
    [ "$db" = 0 ] || echo "SELECT $db"
    each_slot 'CLUSTER COUNTKEYSINSLOT' "$@"
  done)
  seconds=${PATIENCE:-1200} is_slow=yes
  reply=$(printf '%s\n' "$asked" | cli "$node" 2>/dev/null | tr -d '\r' |
    awk -v asked="$(printf '%s\n' "$asked" | grep -c COUNT)" -v total="$keys" '
      /^[0-9]+$/ { got++; sum += $1; next }
      error == "" && $0 != "OK" { error = $0 }
      END {
        if (error == "" && got == asked) printf "%.0f %s\n", sum, total
        else print error
      }')
  reply=${reply:-no count in $seconds s: allow it EVAL_RO, or raise PATIENCE}
  seconds=$call_seconds
  found '^[0-9]+ [0-9]+$'
}
# each_slot PREFIX RANGES: a line for each slot.
each_slot() {
  awk 'BEGIN { for (i = 2; i < ARGC; i++) {
    last = split(ARGV[i], range, "-")
    for (n = range[1] + 0; n <= range[last] + 0; n++) print ARGV[1], n } }' "$@"
}
count_keys() { info && tally "$@"; }
# Redis 8.8 counts no key in a slot that the node does not own, but the total
# has them. Valkey calls itself Redis 7 here, and hides none either.
count_hidden_keys() {
  ! found '^redis_version:[67]\.' || return 0
  is_slow=''
  tally 0-16383 || return
  hidden=$((total - keys))
  if [ -n "$is_slow" ]; then
    read_copy || return
    reply='its keys change during the count: allow it EVAL_RO'
    [ "$keys" = "$total" ] || return 2
  fi
  keys=$hidden
}

is_filled() { [ "$keys" -gt 0 ] || [ "${ACCEPT_EMPTY-}" = yes ]; }
lacks_keys() {
  refute "$node has no key in $(slots "$@"). If a node that is down or" \
    'forgotten has them, bring that back. If these slots are empty, set' \
    'ACCEPT_EMPTY=yes.'
}
has_keys() { count_keys "$@" || return; is_filled || lacks_keys "$@"; }
may_have_keys() {
  count_keys "$@" && { is_filled || count_hidden_keys; } || return
  is_filled || lacks_keys "$@"
}
# has_keys_for REPLICA SLOTS
has_keys_for() {
  replica=$1; shift
  count_keys "$@" || return
  is_filled || refute "$node has no key. The files of $replica may have" \
    'the last copy, and its start would overwrite them. Copy them first.' \
    'Then, or if the shard is empty, set ACCEPT_EMPTY=yes.'
}
has_no_keys() {
  count_keys "$@" && { [ "$keys" -gt 0 ] || count_hidden_keys; } || return
  [ "$keys" = 0 ] || refute "$node has $keys keys that may be in" \
    "$(slots "$@"). The next command could delete them."
}
# has_no_more_keys_than NODE SLOTS
has_no_more_keys_than() {
  holder=$1; shift
  count_keys "$@" || return
  own_keys=$keys own_node=$node
  on "$holder" count_keys "$@" || return
  are_enough || refute "$reply. The next command could delete keys."
}
