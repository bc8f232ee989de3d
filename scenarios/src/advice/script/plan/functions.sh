# ---- Functions. They are the same in all plans. ----

set -fu
say() { printf '%s\n' "$*" | fold -s -w 80; }

# No program runs for longer than $seconds, even if a node hangs.
seconds=20
timeout=$(command -v timeout || command -v gtimeout)
limited() { "$timeout" "$seconds" "$@"; }
kubectl() { limited kubectl "$@"; }

# ask COMMAND: sends it to $node, and sets $reply. It looks up id:NODE and
# address:NODE.
ask() {
  for word; do
    shift
    case $word in
      CONFIG) set -- "$@" "$config" ;;
      id:*)
        reply=$(cli "${word#*:}" CLUSTER MYID </dev/null 2>&1 | tail -n 1)
        found '^[0-9a-f]{40}$' || return 1
        set -- "$@" "$reply" ;;
      address:*) set -- "$@" $(address "${word#*:}") ;;
      *) set -- "$@" "$word" ;;
    esac
  done
  reply=$(cli "$node" "$@" 2>&1 </dev/null | tr -d '\r')
}
found() { printf '%s\n' "$reply" | grep -Eq -e "$1"; }
# Shortens the reply to the lines with a pattern. An error stays as it is.
only() { ! found "$1" || reply=$(printf '%s\n' "$reply" | grep -E -e "$1"); }

# Conditions on $node. They only read.
on() { node=$1; shift; "$@"; }
answers() { ask PING; found '^PONG'; }
runs() { answers || found '^(LOADING|MASTERDOWN)'; }
has() { ask INFO; only "^${1%%:*}:"; only '^role:'; found "^$1\$"; }
sees() { ask CLUSTER INFO; only "^${1%%:*}:"; found "^$1\$"; }
has_id() { ask CLUSTER MYID; found "^$1\$"; }
has_config_file() { has 'config_file:.+'; }
# has_own_files NODES: they share a host. Two with the same process id or the
# same nodes.conf are in different containers, where one path is two files.
has_own_files() {
  reply=$(for one; do
    on "$one" ask INFO server
    printf '%s\n' "node:$node" "$reply" "folder:$(value dir)" \
      "state_file:$(value cluster-config-file)"
  done | awk -F: '
    { text = substr($0, length($1) + 2) }
    $1 == "node" { name[++n] = text }
    { of[n, $1] = text }
    function same(key) { return of[a, key] != "" && of[a, key] == of[b, key] }
    END {
      for (a = 1; a <= n; a++) for (b = a + 1; b <= n; b++)
        if (same("config_file") && !same("process_id") &&
          !(same("folder") && same("state_file")))
          print name[a], "and", name[b], "share", of[a, "config_file"] "."
    }' | head -n 1)
  [ -z "$reply" ] && return
  reply="$reply CONFIG REWRITE would give both the settings and the id of one.\
 Rehearse again with --set operations.config-file=read-only."
  return 1
}
is_master() { has role:master; }
in_sync() { has master_link_status:up; }
is_master_or_in_sync() { is_master || in_sync; }
myself() { ask CLUSTER NODES; only myself; }
follows() { ask CLUSTER REPLICAS "id:$1" && { found myself || ! myself; }; }
knows() { ask CLUSTER COUNT-FAILURE-REPORTS "id:$1"; found '^[0-9]+$'; }
forgot() { ask CLUSTER REPLICAS "$1"; found 'Unknown node'; }
no_open_slots() { myself; found 'myself[^[]*$'; }
succeeds() { reply=$("$@" 2>&1 </dev/null); }
setting() {
  ask CONFIG GET "$1"
  reply=$(printf %s "$reply" | tr '\n' ' ')
  case " $reply" in *" $*") ;; *) false ;; esac
}
aof_is_written() {
  has aof_rewrite_scheduled:0 && has aof_rewrite_in_progress:0 &&
    has aof_last_bgrewrite_status:ok
}
copies() { cli "$node" INFO; cli "$holder" INFO; }
copied_by() { holder=$1; reply=$(compare); found '^a copy'; }
keys_are_on() {
  copied_by "$1" || found '^enough' || [ "${ACCEPT_LOSS-}" = yes ] && return
  ! found '^only' || reply="$reply. A sync deletes them. If they may be lost,\
 set ACCEPT_LOSS=yes"
  return 1
}
# The value of a setting. It does not get into $reply, which messages show.
value() { ask CONFIG GET "$1"; printf '%s\n' "$reply" | sed -n "/^$1\$/{n;p;}"; }
master_user() {
  for any in $nodes; do on "$any" value masteruser; done | grep -m 1 .
}
takes_password() {
  reply=$(printf %s "${PASSWORD_1:?}" |
    cli "$node" -x AUTH "$(master_user || echo default)" 2>&1)
  found '^OK'
}
can_log_in_as() {
  reply='no masterauth, so it could not sync after a failover'
  [ -n "$(value masterauth)" ] || [ -z "$(on "$1" value masterauth)" ]
}
# It passes if the server cannot tell: before Redis 7, or without ACL DRYRUN.
may() {
  ask ACL WHOAMI
  ask ACL DRYRUN "${reply##*[[:space:]]}" "$@"
  found '^NOPERM' || ! found 'no permissions'
}

# Actions on $node. redis-cli exits with 0 after a refusal, so we read replies.
send() { ask "$@"; found '^OK'; }
try() { send "$@" || { say "  $reply"; found '^ERR'; }; }
send_password() {
  ! user=$(master_user) || send CONFIG SET masteruser "$user" || return 1
  printf %s "${PASSWORD_1:?}" | cli "$node" -x "$config" "$2" "$3" 2>&1 |
    grep -q '^OK'
}
fix_slots() { cli "$node" --cluster fix "$1" </dev/null; }
by_hand() { say "  YOUR TURN: $1"; }
confirm() {
  [ "$confirmed" != "$begun" ] || return 0
  by_hand "$1 Then go on with:"
  echo "  sh $0 --done $begun"
  exit 3
}
# A patch makes the next upgrade of Helm fail, and an operator undoes it.
is_owned() {
  owners='{.metadata.annotations.meta\.helm\.sh/release-name}'
  owners=$owners'{.metadata.ownerReferences[*].kind}'
  reply=$(kubectl get "$@" -o "jsonpath=$owners") || stop 'kubectl failed.'
  [ -n "$reply" ]
}

# holds NODE 'CONDITION, CONDITION': sets $problem if one is false.
holds() {
  rest=$2,
  while [ -n "$rest" ]; do
    node=$1 condition=${rest%%,*} rest=${rest#*,}
    $condition && continue
    reply=$(printf '%s\n' "${reply:-no answer}" | head -n 1)
    problem="$1: expected '${condition# }', found: $reply"
    return 1
  done
}

# within SECONDS COMMAND: repeats it until it succeeds, and watches meanwhile.
within() {
  end=$(($(date +%s) + $1))
  shift
  until "$@"; do
    [ "$(date +%s)" -lt "$end" ] || return 1
    sleep 1
    look
  done
}

# fact FIRST LAST NODES CONDITION: true from the end of step FIRST until the
# step after LAST begins. Step 0 is the start.
fact() {
  [ "$1" -le "$finished" ] && [ "$begun" -le "$2" ] || return 0
  for each in $3; do
    case $wrong in *" $each "*) continue ;; esac
    holds "$each" "$4" && continue
    wrong="$wrong $each " problems=$(printf '%s\n  %s' "$problems" "$problem")
  done
}
facts_hold() { wrong='' problems=''; facts; [ -z "$wrong" ]; }

record() {
  { printf '%s\n' "$plan $1 $2 $$" "$seen" >"$progress.new" &&
    mv "$progress.new" "$progress"; } ||
    stop "Cannot write $progress. Set PROGRESS to another file."
  finished=$1 begun=$2
}

failed() {
  found '^ERR Rewriting config file' || stop "Step $label failed on $target. $reply"
  [ "$confirmed" = "$begun" ] || stop "Step $label failed on $target. $reply.
The setting is in effect, but a restart would undo it. Let the server write its \
config file and the folder of that file. Or add the setting to the file \
yourself, and go on with: sh $0 --done $begun"
}

is_safe() { all_answer && holds "$target" "$before"; }

# step NUMBER NODE SECONDS [--if CONDITIONS] [--until CONDITIONS] [ACTION]
# A second start repeats 3a if 3b is not done: a restart may have undone it.
step() {
  label=$1 number=${1%[ab]} target=$2 limit=${PATIENCE:-$3} before='' after=''
  shift 3
  [ "$number" -gt "$finished" ] || return 0
  [ "${1-}" != --if ] || { before=$2; shift 2; }
  [ "${1-}" != --until ] || { after=$2; shift 2; }
  look
  case ${1-} in
    by_hand | confirm) say "Step $label of $steps, $target:" ;;
    *) say "Step $label of $steps, $target: ${*:-wait for $after}" ;;
  esac || stop 'The output was closed.'
  if [ -z "$after" ] || ! holds "$target" "$after"; then
    within "$limit" is_safe ||
      stop "Step $label was not safe within $limit s. $problem"
    record "$finished" "$number"
    node=$target reply='' seconds=$limit
    "$@" || failed
    seconds=20
    within "$limit" holds "$target" "$after" ||
      stop "Step $label had no result within $limit s. $problem"
  fi
  [ "$label" = "${number}a" ] || record "$number" "$number"
}

# verify STEP SECONDS: checks all facts after the last step of a change.
verify() {
  [ "$begun" = "$1" ] || return 0
  within "${PATIENCE:-$2}" facts_hold ||
    stop "The cluster is not as promised after step $1.$problems"
  look_at_all
}

finish() {
  if [ -n "$(seen_as accepted)" ]; then
    say "All steps are done, but keys were lost on the way.$(explain accepted)" >&2
    exit 1
  fi
  seen=''
  record "$finished" "$begun"
  say 'Done: the cluster is as the plan promised.'
}

needs() { [ -n "$2" ] || { say "Export $1: $3." >&2; exit 2; }; }

begin() {
  progress=${PROGRESS:-$0.progress} finished=0 begun=0 mode=${1-} confirmed=${2-}
  seen='' silent='' queue='' job=''
  case $#$mode in
    0 | 1--check | 1--accept | 2--done) ;;
    *) say "usage: sh $0 [--check | --accept | --done STEP]" >&2; exit 2 ;;
  esac
  case ${PATIENCE:-1} in
    0* | *[!0-9]*) stop 'PATIENCE must be a number of seconds.' ;;
  esac
  [ -n "$timeout" ] || stop 'This needs the program timeout, of coreutils.'
  if grep -Eqs "^$plan( [0-9]+){3}\$" "$progress"; then
    read -r _ finished begun process <"$progress"
    if [ "$process" != $$ ] && kill -0 "$process" 2>/dev/null; then
      say "The plan runs already, as process $process: see $progress." >&2
      exit 2
    fi
    seen=$(sed 1d "$progress")
  fi
  [ "$mode" != --accept ] || seen=$(printf '%s\n' "$seen" |
    sed -e 's/^event keys/accepted keys/' -e '/^event/d' -e '/^silent/d')
  trap 'stop Interrupted.' INT TERM HUP QUIT PIPE
  look_at_all
  facts_hold || stop "The cluster is not as the plan expects.$problems"
  say "The cluster is as the plan expects. $finished of $steps steps are done."
  [ "$mode" = --check ] || return 0
  for node in $(marked barred); do release; done
  exit 0
}
