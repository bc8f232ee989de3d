# ---- The start and the end of a repair. ----

# redrill can write the same steps for a later outage.
is_outdated() { [ -n "$(find "$0" -newer "$progress" 2>/dev/null)" ]; }

# $protects has words WAIT:STEP. A second start repeats that wait until the step
# is done, because the cluster may have changed meanwhile.
is_due() {
  [ "$1" -le "$finished" ] || return 0
  for pair in $protects; do
    [ "${pair%:*}" = "$1" ] && [ "$finished" -lt "${pair#*:}" ] && return
  done
  return 1
}

# passes NODE CONDITION
passes() { checked=$((checked + 1)); say "  true: $(claim "$1" "$2")."; }
fails() { failures=$(printf '%s\n  %s' "$failures" "$1"); }

# same_node LAST NODE SECONDS CONDITION: true until the step after LAST begins.
same_node() {
  [ "$begun" -le "$1" ] || return 0
  if holds "$2" "$4"; then
    [ "$mode" != --check ] || passes "$2" "$4"
  elif found '(NOAUTH|WRONGPASS) '; then
    stop "$2 wants a password, or another one. Export it as REDISCLI_AUTH."
  elif [ "$mode" = --check ]; then
    fails "$problem"
  else
    [ "$outcome" = 1 ] || say "Waiting for up to ${PATIENCE:-$3} s. $problem"
    within "${PATIENCE:-$3}" holds "$2" "$4" ||
      stop "The nodes are not those that redrill saw. $problem"
  fi
}

# preview STEP EARLIER NODE CONDITION [RESULT]: what --check does with a
# condition that step EARLIER can change. A step that has its result is skipped.
# It asks a few times, because the link to a dead node keeps changing its state.
preview() {
  is_due "$1" || return 0
  if [ "$2" -gt "$finished" ]; then
    [ "${open##* }" = "$1" ] || open="${open:+$open, }$1"
  elif holds "$3" "$4" ||
    { [ "$outcome" = 1 ] && [ -z "$final" ] && within 3 holds "$3" "$4"; }; then
    passes "$3" "$4"
  elif obstacle=$problem; [ -n "${5-}" ] && holds "$3" "$5"; then
    passes "$3" "$5"
    say "  So step $1 is not needed."
  else
    fails "Step $1: $obstacle"
  fi
}
will_ask() {
  is_due "$1" || return 0
  asking=$1; shift
  tell "  step $asking will ask you to confirm:" "$@"
}

end_check() {
  [ -z "$open" ] || say "Not checked yet: conditions of step $open. They" \
    'depend on earlier steps, and the script checks each one in its turn.'
  [ -z "$failures" ] || stop "These checks failed:$failures"
  if [ "$checked" = 0 ]; then
    say 'Nothing could be checked yet, and nothing was changed.'
  else
    say "Nothing was changed. Checks that are true now: $checked."
  fi
  exit 0
}

begin() {
  case $#${1-} in
    0 | 1--check | 2--done) ;;
    *) say "usage: sh $0 [--check | --done STEP]" >&2; exit 2 ;;
  esac
  resume "$@"
  checked=0 failures='' open=''
  say "$title"
  [ "$finished" = 0 ] || say "$finished of $steps steps are done."
  same_nodes
  [ "$mode" = --check ] || return 0
  previews
  end_check
}

# Without its progress, another start checks everything again.
finish() {
  rm -f "$progress"
  say 'All steps are done.'
  afterwards
  say 'Then check the result: redrill incident HOST:PORT'
}

stop() {
  trap '' INT TERM HUP QUIT PIPE
  exec >&2
  say "STOPPED. $1"
  if [ "$mode" = --check ]; then
    say 'Nothing was changed. Remove the cause, or ask redrill again.'
  else
    say "$finished of $steps steps are done. To go on: remove the cause, and" \
      "start $0 again. If the cluster has changed, ask redrill again."
    bars
  fi
  exit 1
}
# barred FIRST LAST NODE: from step FIRST until step LAST is done.
barred() {
  [ "$begun" -ge "$1" ] && [ "$finished" -lt "$2" ] || return 0
  say "$3 stays barred from elections. If you do not go on, send it CONFIG" \
    'SET cluster-replica-no-failover no when it is in sync again.'
}
