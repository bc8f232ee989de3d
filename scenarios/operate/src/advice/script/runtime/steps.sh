# ---- Actions on $node. redis-cli exits with 0 after a refusal, so we read its
# replies. ----

send() { ask "$@"; found '^OK'; }
# The node may refuse, for example because it has done this by itself. If the
# step waits for a result, that decides.
try() {
  send "$@" && return
  ! found '^ERR ([Uu]nknown (sub)?command|wrong number|max number)' &&
    found '^ERR ' || return 1
  refusal=" $node had refused: ${reply#ERR }"
  [ -n "$after" ] || say "  Refused, which is harmless here: ${reply#ERR }"
}
master_user() {
  for any in $nodes; do on "$any" value masteruser && echo "$value"; done |
    grep -m 1 .
}
# printf is part of the shell, so the password is in no list of processes.
send_password() {
  ! user=$(master_user) || send CONFIG SET masteruser "$user" || return 1
  reply='The node did not take the password.'
  printf %s "${PASSWORD_1:?}" | cli "$node" -x "$config" "$2" "$3" 2>&1 |
    grep -q '^OK'
}
# tell WORDS...: a word after --type is a command, which stays in one line.
tell() {
  text=''
  while [ $# -gt 0 ]; do
    if [ "$1" = --type ]; then
      [ -z "$text" ] || say "$text"
      printf '    $ %s\n' "$2"
      text=''
      shift
    else
      text=${text:+$text }$1
    fi
    shift
  done
  [ -z "$text" ] || say "$text"
}
by_hand() { tell '  YOUR TURN:' "$@" 'The script waits for that.'; }
remind() { tell "$@"; }
then_do() { tell 'Next:' "$@"; }
# compare_keys [COUNT REMOVED]. Keys that have expired or were evicted since
# redrill saw REMOVED of them are not missing. A restart resets these counters.
compare_keys() {
  seconds=$call_seconds
  read_copy || return
  removed=$(printf '%s\n' "$reply" | awk -F: '
    /^(expired_keys|evicted_keys|rdb_last_load_keys_expired):/ { sum += $2 }
    END { printf "%.0f\n", sum }')
  [ "$removed" -lt "${2:-0}" ] || removed=$((removed - ${2:-0}))
  say "  $node has $keys keys.${1:+ The table of copies had $1.}"
  if [ $# = 0 ]; then
    reply="It is empty. If it has a snapshot, it may have ignored that because\
 of appendonly yes. Start no other node of its shard, and keep what you have\
 saved. If none of them has data on disk, set ACCEPT_EMPTY=yes."
    is_filled || [ "$removed" -gt 0 ]
    return
  fi
  reply="It has lost keys. Start no other node of its shard, and keep what you\
 have saved. The table of copies had $1, and it has $keys."
  [ $(((keys + removed) * 10)) -ge $(($1 * 9)) ]
}
pause() { ! within "$1" false; }
# A patch makes the next upgrade of Helm fail, and an operator undoes it.
is_owned() {
  owners='{.metadata.annotations.meta\.helm\.sh/release-name}'
  owners=$owners'{.metadata.ownerReferences[*].kind}'
  reply=$(kubectl get "$@" -o "jsonpath=$owners") || stop 'kubectl failed.'
  [ -n "$reply" ]
}

# ---- Steps ----

# holds NODE 'CONDITION, CONDITION': sets $problem unless all are true.
holds() {
  rest=${2:+$2,} final=''
  while [ -n "$rest" ]; do
    node=$1 condition=${rest%%,*} rest=${rest#*,}
    $condition </dev/null && continue
    outcome=$? expected=$(claim "$1" "$condition")
    reply=$(printf '%s\n' "${reply:-no reply in $seconds s}" | head -n 1)
    problem="Expected that $expected, but found: $reply"
    [ -z "$final" ] || problem=$reply
    [ "$outcome" = 1 ] ||
      problem="Cannot tell whether $expected. $node does not answer: $reply"
    return "$outcome"
  done
}

# within SECONDS COMMAND: repeats it until it succeeds or is refuted.
within() {
  deadline=$(($(date +%s) + $1)) waited=" within $1 s" final=''
  shift
  until "$@"; do
    [ -z "$final" ] || { waited=''; return 1; }
    [ "$(date +%s)" -lt "$deadline" ] || return 1
    sleep 1
    look
  done
}

is_safe() { all_answer && holds "$target" "$before"; }
# The result can also come by itself while we check, as with an election.
is_needed() {
  [ $# = 0 ] || ! has_result || return 1
  within "$limit" is_safe && return
  obstacle="Step $label was not safe$waited. $problem"
  [ $# = 0 ] || ! has_result || return 1
  stop "$obstacle"
}
announce() {
  case ${1-} in
    'by_hand' | 'confirm' | 'remind') what='' ;;
    '') what=" Checking that $(claim "$target" "${after:-$before}")." ;;
    'send' | 'try') shift; what=" Sending $(shown "$@") to $target." ;;
    'send_password') what=" Giving $target the password." ;;
    'move_slots') what=" Moving $(shift 2; slots "$@") from $2 to $target." ;;
    'compare_keys') what=" Counting the keys of $target." ;;
    'pause') what=" Waiting for $2 s." ;;
    *) what=" Running kubectl for $target." ;;
  esac
  say "Step $label of $steps:$what"
}
shown() {
  printf '%.200s\n' "$*" | sed -E 's/ (id|address):([^ ]*)/ <\1 of \2>/g'
}

# step NUMBER NODE SECONDS [--if CONDITIONS]... [--until CONDITIONS]... [ACTION]
# A second start repeats 3a if 3b is not done: a restart may have undone it.
step() {
  label=$1 number=${1%[ab]} target=$2 limit=${PATIENCE:-$3}
  before='' after='' refusal=''
  shift 3
  is_due "$number" || return 0
  while [ "${1-}" = --if ]; do before=${before:+$before, }$2; shift 2; done
  while [ "${1-}" = --until ]; do after=${after:+$after, }$2; shift 2; done
  look
  announce "$@" || stop 'The output was closed.'
  if is_needed "$@"; then
    note_start
    node=$target reply='' seconds=$limit
    "$@" || failed
    seconds=$call_seconds
    within "$limit" holds "$target" "$after" ||
      stop "Step $label did not succeed$waited. $problem$refusal"
  fi
  [ "$label" = "${number}a" ] || note_end
}
