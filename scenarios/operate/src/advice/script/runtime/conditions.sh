# ---- Conditions on $node. They only read, and return 0 for true, 1 for false
# and 2 for unanswered. $reply then says what was found. ----

on() { node=$1; shift; "$@"; }
# expect ANSWER TRUE: each answer has the first pattern.
expect() { found "$1" || return 2; found "$2"; }
# False, and a wait must not change that: a copy that is overwritten meanwhile
# would pass the next count. It takes whole sentences.
refute() { reply=$* final=yes; return 1; }

# A node that loads calls itself a master, and has only some of its keys.
info() {
  ask INFO
  found '^role:' || return 2
  ! found '^(async_)?loading:1' || { reply=LOADING; return 2; }
}
# It has no links yet either, so it would call all nodes disconnected.
table() { info && ask CLUSTER NODES && found myself || return 2; }

answers() { ask PING; expect '^(PONG|LOADING|MASTERDOWN)' '^PONG'; }
runs() { answers || [ $? = 1 ] || return 2; }
has_id() {
  ask CLUSTER MYID
  only '^[0-9a-f]{40}$'
  found '^[0-9a-f]{40}$' || return 2
  [ "$reply" = "$1" ] || refute "Another node answers at $node. Its id is $reply."
}
has() { info || return; only "^${1%%:*}:"; only '^role:'; found "^$1\$"; }
is_master() { has role:master; }
in_sync() { has master_link_status:up; }
aof_is_written() {
  has aof_rewrite_scheduled:0 && has aof_rewrite_in_progress:0 &&
    has aof_last_bgrewrite_status:ok
}
# loaded_with APPENDONLY. The other file is intact until the node saves.
loaded_with() {
  has aof_enabled:1
  case $?$1 in 0yes | 1no) return 0 ;; 2*) return 2 ;; esac
  refute "$node has not loaded the copy to keep. End it with kill -9 at once," \
    "before it saves. Then start it with appendonly $1."
}
# loaded_like NODE, if we do not know which file is the current one.
loaded_like() {
  info || return
  own=$(field aof_enabled) own_node=$node
  on "$1" info || return
  [ "$(field aof_enabled)" != "$own" ] || return 0
  refute "$own_node has started with another appendonly than $node runs with." \
    'If it ran with that value too, it has loaded an old file. Then end it' \
    'with kill -9 at once, before it saves, and start it with that value.'
}
sees() {
  ask CLUSTER INFO
  only "^${1%%:*}:"
  expect "^${1%%:*}:" "^$1\$"
}
# Sets $value. It does not stay in $reply, because it can be a password.
value() {
  ask CONFIG GET "$1"
  found "^$1\$" || return 2
  value=$(printf '%s\n' "$reply" | sed -n "/^$1\$/{n;p;}") reply=''
}
setting() {
  value "$1" || return
  reply="$1 $value"
  shift
  [ "$value" = "$*" ]
}
pod_is_ready() {
  reply=$(kubectl wait --for=condition=Ready --timeout=1s "$@" 2>&1)
  expect 'condition met|timed out waiting|NotFound' 'condition met'
}

follows() {
  id_of "$1" && table || return
  only myself
  found "myself,slave[^ ]* $id"
}
knows() {
  id_of "$1" && table || return
  found "^$id" || { reply='no such node'; return 1; }
}
# The conditions about the old id of a node take its name after that id.
forgot() {
  reply=$1
  found '^[0-9a-f]{40}$' || refute "$1 is no node id." || return
  table || return
  only "^$1"
  ! found "^$1"
}
# Of a line in CLUSTER NODES. A host name can have these words too.
is_failing() { found '^[^ ]+ [^ ]+ [^ ]*(fail\??|noaddr)[, ]| disconnected'; }
# A node that has returned may still have its FAIL mark, but no open ping.
is_silent() {
  found '^[^ ]+ [^ ]+ [^ ]*noaddr| disconnected' ||
    found ' [^ ]*fail[^ ]* [^ ]+ [1-9][0-9]* [0-9]+ [0-9]+ conn'
}
# The link to a dead node is connected too during each attempt, so only a new
# pong ends the wait.
lost_contact() {
  table || return
  only "^$1"
  found "^$1" && ! is_silent || return 0
  earlier_pong=${pong-}
  pong=$node/$1/$(printf '%s\n' "$reply" | cut -d ' ' -f 6)
  reply="its link to $2 is up"
  [ "${earlier_pong%/*}" = "$node/$1" ] && [ "$earlier_pong" != "$pong" ] &&
    refute "$2 has returned."
}
sees_down() {
  lost_contact "$@" || return
  ! found noaddr || refute "Another node has the address of $2."
}
# A node that starts takes that moment for the last pong of all others.
not_heard_since() {
  table || return
  printf '%s\n' "$reply" | awk -v id="^$1" -v ms="$3" '
    $1 ~ id && $6 + 0 > ms + 0 { late = 1 } END { exit late }' ||
    refute "$2 has run since redrill compared the copies, or $node has" \
      'restarted. Look at the files again, and ask redrill again.'
}
no_open_slots() { table || return; only myself; found 'myself[^[]*$'; }
has_closed() {
  table || return
  only ' myself,'
  reply=$({ each_slot slot "$@"; printf '%s\n' "$reply" | tr ' ' '\n'; } | awk '
    $1 == "slot" { meant[$2] } /^\[/ && (substr($1, 2) + 0) in meant { print }')
  [ -z "$reply" ]
}
# Sets $reply to the lines of the nodes that own a slot.
owners_of() {
  table || return
  reply=$(printf '%s\n' "$reply" | awk -v slot="$1" '{
    for (i = 9; i <= NF; i++) if ($i ~ /^[0-9]/) {
      last = split($i, range, "-")
      if (range[1] + 0 <= slot + 0 && slot + 0 <= range[last] + 0) print
    } }')
  reply=${reply:-no owner}
}
owner_is_gone() {
  owners_of "$1" || return
  found '^no owner| myself,' || is_silent
}
owner_runs() { owners_of "$1" || return; ! found '^no owner' && ! is_failing; }
owns() {
  table || return
  only ' myself,'
  own=$(printf '%s\n' "$reply" | cut -d ' ' -f 9- | sed 's/\[.*//')
  reply=$({ each_slot own $own; each_slot wanted "$@"; } | awk '
    $1 == "own" { own[$2]; next } !($2 in own) { missing++ }
    END { print missing + 0 " of these slots are missing" }')
  found '^0 '
}
sees_owner() { owners_of "$1" || return; found "^$2 "; }

# position_is -ge|-le REPLICATION_ID OFFSET
position_is() {
  info || return
  stream=$(field master_replid) offset=$(field master_repl_offset)
  [ "$stream" = "$2" ] && test "$offset" "$1" "$3" && return
  refute "$node has another copy than redrill saw: offset $offset of the" \
    "replication id $stream."
}
has_position() { position_is -ge "$@"; }
is_not_beyond() { position_is -le "$@"; }
read_copy() {
  info || return
  stream=$(field master_replid)
  keys=$(field 'db[0-9]*' |
    awk -F '[=,]' '{ sum += $2 } END { printf "%.0f\n", sum }')
}
# The counts are not read at the same moment, so a tenth may be missing.
are_enough() {
  reply="$node has only $keys keys, and $own_node has $own_keys"
  [ $((keys * 10)) -ge $((own_keys * 9)) ]
}
compare_with() {
  read_copy || return
  own_keys=$keys own_stream=$stream own_node=$node
  on "$1" read_copy && are_enough
}
# A master that has restarted has another replication id than its replicas,
# even if they still report their link as up.
copied_by() {
  compare_with "$1" || return
  reply='enough keys, but the two are not in sync'
  [ "$own_keys" = 0 ] || [ "$own_stream" = "$stream" ]
}
keys_are_on() {
  compare_with "$1" && return
  [ $? = 1 ] || return 2
  [ "${ACCEPT_LOSS-}" = yes ] || refute "$reply. A sync deletes them." \
    'If they may be lost, set ACCEPT_LOSS=yes.'
}
