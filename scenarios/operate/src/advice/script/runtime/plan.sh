# ---- The start and the end of a plan. ----

# The facts tell whether the progress still fits the cluster.
is_outdated() { false; }
is_due() { [ "$1" -gt "$finished" ]; }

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

# verify STEP SECONDS: checks all facts after the last step of a change.
verify() {
  [ "$begun" = "$1" ] || return 0
  within "${PATIENCE:-$2}" facts_hold ||
    stop "The cluster is not as promised after step $1.$problems"
  look_at_all
}

finish() {
  if [ -n "$(seen_as accepted)" ]; then
    seen=$(printf '%s\n' "$seen" finished)
    record "$finished" "$begun"
    say "All steps are done, but keys were lost on the way.$(explain accepted)" >&2
    exit 1
  fi
  seen='finished'
  record "$finished" "$begun"
  say 'Done: the cluster is as the plan promised.'
}

begin() {
  case $#${1-} in
    0 | 1--check | 1--accept | 2--done) ;;
    *) say "usage: sh $0 [--check | --accept | --done STEP]" >&2; exit 2 ;;
  esac
  silent='' queue='' job='' are_rights_open=''
  resume "$@"
  [ "$mode" != --accept ] || seen=$(printf '%s\n' "$seen" |
    sed -e 's/^event keys/accepted keys/' -e '/^event/d' -e '/^silent/d')
  look_at_all
  facts_hold || stop "The cluster is not as the plan expects.$problems"
  say "The cluster is as the plan expects. $finished of $steps steps are done."
  [ -z "$are_rights_open" ] || say 'Not checked: whether your user may send' \
    'the commands. ACL DRYRUN is not available.'
  [ "$mode" = --check ] || return 0
  [ "$finished" = "$steps" ] || say 'Not checked yet: the conditions of the' \
    'steps, such as a copy of the keys. Each step checks its own.'
  for node in $(marked barred); do release; done
  exit 0
}
