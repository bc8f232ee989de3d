# ---- The watch. Each look compares some nodes with $seen, which has lines of
#   node NAME RUN_ID ROLE SHARD STATE    a dash is unknown
#   shard SHARD RUN_ID KEYS KEYS_WITH_TTL REMOVED
#   silent NAME SINCE
#   event KIND NAME DETAILS              or "accepted" in place of "event"
# A shard is named by its first slot, which a failover does not change. ----

# probe NODE: prints one line, in a subshell. REMOVED counts what removes keys in
# normal work.
probe() {
  seconds=$probe_seconds
  printf 'INFO all\nCLUSTER INFO\nCLUSTER NODES\n' | cli "$1" 2>&1 |
    tr -d '\r' | awk -v node="$1" '
    function known(value) { return value == "" ? "-" : value }
    { split($0, word, /[:=,]/); info[word[1]] = word[2] }
    /^db[0-9]+:/ { keys += word[3]; with_ttl += word[5] }
    /^(expired|evicted)_keys:/ { removed += word[2] }
    /^cmdstat_[a-z]*(del|unlink|pop|rem|move)[a-z]*:/ { removed += word[3] }
    /^Could not connect.*refused/ { is_refused = 1 }
    length($1) == 40 && $9 ~ /^[0-9]/ { split($9, slot, "-"); first[$1] = slot[1] }
    length($1) == 40 && $3 ~ /myself/ {
      role = $3 ~ /master/ ? "master" : "replica"
      master = role == "master" ? $1 : $4
    }
    END {
      if (info["run_id"] == "") print (is_refused ? "refusal" : "timeout"), node
      else printf "answer %s %s %s %s %s %.0f %.0f %.0f %.0f %d\n", node,
        info["run_id"], known(role), known(first[master]),
        known(info["cluster_state"]), info["uptime_in_seconds"],
        keys, with_ttl, removed, info["loading"]
    }'
}

# Reads $seen and then lines of probe, and prints the next $seen. What a step is
# meant to change is forgotten, and learnt again at the next look at that node.
judge() {
  awk -v plan=" $(meant)" -v now="$1" -v grace="$grace" '
    function meant(kind, node) {
      return index(plan, " " kind ":" node " ") || index(plan, " " kind ":all ")
    }
    function differs(old, new) {
      return old != "" && old != "-" && new != "-" && old "" != new ""
    }
    function report(kind, node, details) {
      if (!((kind, node) in events))
        events[kind, node] = "event " kind " " node " " details
    }
    function count_keys(node, shard, old, left) {
      split(shards[shard], old, " ")
      left = $8 + (differs(old[3], $3) ? old[5] : $10 > old[6] ? $10 - old[6] : 0)
      if (old[4] - left >= 20 && left < old[4] / 5) report("keys", node, old[4] " " $8)
      shards[shard] = "shard " shard " " $3 " " $8 " " $9 " " $10
    }
    $1 == "event" { events[$2, $3] = $0 }
    $1 == "accepted" { print }
    $1 == "shard" && !meant("keys", "all") { shards[$2] = $0 }
    $1 == "silent" && !meant("restart", $2) && !meant("silence", $2) { since[$2] = $3 }
    $1 == "node" {
      run[$2] = meant("restart", $2) ? "-" : $3
      role[$2] = meant("role", $2) ? "-" : $4
      shard_of[$2] = meant("role", $2) ? "-" : $5
      state[$2] = meant("state", $2) ? "-" : $6
    }
    $1 == "refusal" && ($2 in run) && run[$2] != "-" { report("gone", $2, role[$2]) }
    $1 == "timeout" && ($2 in run) && run[$2] != "-" && !meant("silence", $2) {
      if (!($2 in since)) since[$2] = now
      if (now - since[$2] >= grace) report("gone", $2, role[$2])
    }
    $1 == "answer" {
      delete since[$2]
      if (differs(run[$2], $3)) report("restart", $2, role[$2])
      if (differs(role[$2], $4) || differs(shard_of[$2], $5)) report("role", $2, $4)
      is_starting = meant("restart", $2) && $7 < 60
      if (state[$2] == "ok" && $6 == "fail" && !is_starting) report("down", "all", $2)
      if ($4 == "master" && $5 != "-" && !$11 && !meant("keys", $2)) count_keys($2, $5)
      run[$2] = $3
      if ($4 != "-" || role[$2] == "") role[$2] = $4
      if ($5 != "-" || shard_of[$2] == "") shard_of[$2] = $5
      state[$2] = $6
    }
    END {
      for (key in run) print "node", key, run[key], role[key], shard_of[key], state[key]
      for (key in shards) if (shards[key] != "") print shards[key]
      for (key in since) print "silent", key, since[key]
      for (key in events) print events[key]
    }'
}

# during FIRST LAST WORDS: prints the words from the start of step FIRST until
# the step after LAST begins.
during() {
  [ "$1" -le "$begun" ] && [ "$begun" -le "$2" ] || return 0
  shift 2
  printf '%s ' "$@"
}
seen_as() { printf '%s\n' "$seen" | sed -n "s/^$1 //p" | sort; }

# Asks the next $batch nodes at the same time, and those that were silent.
look() {
  picked=$silent were_silent=$silent looked_at=$(date +%s) count=0
  set -- ${queue:-$nodes}
  while [ $# -gt 0 ] && [ $((count += 1)) -le "$batch" ]; do
    picked="$picked $1"
    shift
  done
  queue=$*
  answers=$(for one in $picked; do probe "$one" & done; wait)
  seen=$(printf '%s\n' "$seen" "$answers" | judge "$looked_at")
  silent=$(seen_as silent | cut -d' ' -f1 | paste -s -d ' ' -)
  [ "$begun" = 0 ] || [ "$mode" = --check ] || record "$finished" "$begun"
  [ -z "$(seen_as event)" ] || stop "The plan did not cause this:$(explain event)"
  [ -z "$silent" ] || [ "$silent" = "$were_silent" ] ||
    say "  No answer from $silent. The plan waits for up to $grace s."
}
look_at_all() { queue=''; look; while [ -n "$queue" ]; do look; done; }
all_answer() { problem="No answer from $silent."; [ -z "$silent" ]; }

# A later start repeats these sentences, so they are in the past tense.
explain() {
  seen_as "$1" | while read -r kind name first second; do
    printf '\n  %s' "$("explain_$kind" "$name" "$first" "$second" | paste -s -d ' ' -)"
  done
}
explain_gone() {
  echo "$1 did not answer."
  if [ "$2" = replica ]; then
    echo 'Bring this replica back before you restart another node of its shard.'
  else
    echo 'Do not start a master empty: its replicas would delete their keys.' \
      'Let a replica that was in sync take over first, or start it with files' \
      'that have its keys. Force no failover to a replica that still copies.'
  fi
}
explain_restart() {
  echo "$1 has restarted, and lost the settings that no file has."
  [ "$2" = replica ] ||
    echo 'Check that its shard has all keys, before you restart another node.'
}
explain_role() {
  echo "$1 has another role or shard: it became a $2. The later steps were" \
    'made for the old roles, so do not send them by hand.'
}
explain_down() {
  echo "The cluster went down: $2 had cluster_state:fail. If it stays so," \
    'rehearse again to get a repair. Add or forget no slot or node before that.'
}
explain_keys() {
  echo "The shard of $1 had $2 keys, and then $3. Copy the data files of" \
    'its nodes at once, because the next save replaces them. Restart none of' \
    'them before that.'
}

# watching PROGRAM ARGUMENTS: for a program that waits.
watching() {
  "$timeout" "$seconds" "$@" </dev/null &
  job=$!
  while kill -0 "$job" 2>/dev/null; do sleep 1; look; done
  set -- "$job"
  job=''
  wait "$1"
}
