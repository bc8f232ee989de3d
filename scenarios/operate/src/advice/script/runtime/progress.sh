# ---- Progress. Its file has $plan, which identifies the script, the last step
# that has ended, the last one that has begun, and the process id. ----

record() {
  { printf '%s\n' "$plan $1 $2 $$" "$seen" >"$progress.new" &&
    mv "$progress.new" "$progress"; } ||
    stop "Cannot write $progress. Set PROGRESS to another file."
  finished=$1 begun=$2
}
note_start() { [ "$number" -le "$finished" ] || record "$finished" "$number"; }
note_end() { [ "$number" -le "$finished" ] || record "$number" "$number"; }
has_result() {
  [ -n "$after" ] && holds "$target" "$after" && say '  This is so already.'
}

# resume ARGUMENTS. A confirmation counts only for the step that asked for it.
resume() {
  prepare
  progress=${PROGRESS:-$0.progress} finished=0 begun=0 seen=''
  mode=${1-} confirmed=${2-}
  if grep -Eqs "^$plan( [0-9]+){3}\$" "$progress"; then
    read -r _ finished begun process <"$progress"
    if [ "$process" != $$ ] && kill -0 "$process" 2>/dev/null; then
      refuse "This script runs already, as process $process: see $progress."
    fi
    seen=$(sed 1d "$progress")
  fi
  ! is_outdated || finished=0 begun=0
  if [ "$mode" = --done ] && [ "$confirmed" != "$begun" ]; then
    say "This script is not at step $confirmed, so --done has no effect."
    confirmed=''
  fi
  trap 'stop Interrupted.' INT TERM HUP QUIT PIPE
}

confirm() {
  [ "$confirmed" != "$begun" ] || { say '  You have confirmed it.'; return; }
  by_hand "$@"
  echo "  When that is done, go on with: sh $0 --done $begun"
  exit 3
}

failed() {
  problem="Step $label failed on $target. ${reply:-No reply, or see above.}"
  found '^ERR Rewriting config file' || stop "$problem"
  [ "$confirmed" = "$begun" ] || stop "$problem.
The setting is in effect, but a restart would undo it. Let the server write its \
config file and the folder of that file. Or add the setting to the file \
yourself, and go on with: sh $0 --done $begun"
}
