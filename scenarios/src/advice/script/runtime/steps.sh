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
# It calls the slots that it is about to fix errors, so only a failure is shown.
fix_slots() {
  reply=$(cli "$node" --cluster fix "$1" 2>&1 </dev/null) && return
  reply=$(printf '%s\n' "$reply" | tail -n 5)
  return 1
}
by_hand() { say "  YOUR TURN: $*"; }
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
  rest=${2:+$2,}
  while [ -n "$rest" ]; do
    node=$1 condition=${rest%%,*} rest=${rest#*,}
    $condition </dev/null && continue
    outcome=$? condition=${condition# }
    reply=$(printf '%s\n' "${reply:-no reply in $seconds s}" | head -n 1)
    problem="$1: expected '$condition', found: $reply"
    [ "$outcome" = 1 ] ||
      problem="$1: cannot tell '$condition'. $node does not answer: $reply"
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
    'by_hand' | 'confirm') what='' ;;
    '') what=" wait for ${after:-$before}" ;;
    *) what=$(printf ' %.200s' "$*") ;;
  esac
  say "Step $label of $steps, $target:$what"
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
